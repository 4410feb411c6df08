package report

import (
	"encoding/json"
	"unicode/utf8"
)

// A Lease names the member that holds a lease, as far as the reporting node knows. It is a hint: see nekton.LeaseHint.
//
// JSON strings cannot hold a Name that is not valid UTF-8. For such a name, the field "nameBytes" has the exact bytes in base64.
type Lease struct {
	Name   string `json:"name"`
	Holder string `json:"holder"`
	Token  int64  `json:"token"` // the holder's fencing token
}

type plainLease Lease

type encodedLease struct {
	plainLease
	NameBytes []byte `json:"nameBytes,omitempty"`
}

// MarshalJSON encodes the lease as described at [Lease].
func (l Lease) MarshalJSON() ([]byte, error) {
	e := encodedLease{plainLease: plainLease(l)}
	if !utf8.ValidString(l.Name) {
		e.NameBytes = []byte(l.Name)
	}
	return json.Marshal(e)
}

// UnmarshalJSON is the inverse of [Lease.MarshalJSON].
func (l *Lease) UnmarshalJSON(b []byte) error {
	e := encodedLease{plainLease: plainLease(*l)}
	if err := json.Unmarshal(b, &e); err != nil {
		return err
	}
	*l = Lease(e.plainLease)
	if len(e.NameBytes) > 0 {
		l.Name = string(e.NameBytes)
	}
	return nil
}
