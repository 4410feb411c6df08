package report

// A Lease names the member that holds a lease, as far as the reporting node knows. It is a hint: see nekton.LeaseHint.
type Lease struct {
	Name   string `json:"name"`
	Holder string `json:"holder"`
	Token  int64  `json:"token"` // the holder's fencing token
}
