package member

import "fmt"

// Rules selects the protocol that a member runs. Each value includes the one before it: PlainSWIM, Lifeguard, Nekton.
type Rules uint8

const (
	Nekton    Rules = iota // Lifeguard with all extensions
	PlainSWIM              // SWIM §3 and §4: probes, piggybacked updates, suspicion, round-robin targets
	Lifeguard              // SWIM with local health, dynamic suspicion timeouts and the buddy system
)

var ruleNames = [...]string{Nekton: "nekton", PlainSWIM: "swim", Lifeguard: "lifeguard"}

// String returns "nekton", "swim" or "lifeguard".
func (r Rules) String() string {
	if int(r) >= len(ruleNames) {
		return fmt.Sprintf("Rules(%d)", r)
	}
	return ruleNames[r]
}

// MarshalText returns the result of String.
func (r Rules) MarshalText() ([]byte, error) { return []byte(r.String()), nil }

// UnmarshalText accepts the three names that String returns.
func (r *Rules) UnmarshalText(text []byte) error {
	for i, name := range ruleNames {
		if string(text) == name {
			*r = Rules(i)
			return nil
		}
	}
	return fmt.Errorf("unknown rules %q: use swim, lifeguard or nekton", text)
}
