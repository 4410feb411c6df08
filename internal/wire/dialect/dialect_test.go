package dialect

import (
	"net/netip"
	"testing"

	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"
)

// A table does not say whose it is. Members behind a gateway share one address, and then the name decides.
func TestTheOwnerOfATableIsWhereWeHaveDialled(t *testing.T) {
	row := func(name, addr string, state member.State) repair.Row {
		return repair.Row{Claim: member.Claim{Name: name, Addr: netip.MustParseAddrPort(addr), State: state}}
	}
	const gateway = "10.0.0.1:7946"
	table := []repair.Row{
		row("a", gateway, member.Alive), row("b", "10.0.0.2:7946", member.Alive), row("c", gateway, member.Alive), row("d", gateway, member.Dead),
	}
	for _, test := range []struct{ at, name, owner string }{
		{"10.0.0.2:7946", "", "b"},
		{gateway, "", "a"},
		{gateway, "c", "c"},
		{gateway, "d", "a"},
		{"10.0.0.9:7946", "b", ""},
	} {
		if got := Owner(table, netip.MustParseAddrPort(test.at), test.name).Name; got != test.owner {
			t.Errorf("the table from %s, where %q was meant, is that of %q, want %q", test.at, test.name, got, test.owner)
		}
	}
}

// A program that uses the payload of acks must not get a fingerprint there.
func TestFingerprintsMakeRoomForPrograms(t *testing.T) {
	const ours, theirs = 7, 8
	for _, test := range []struct {
		does       string
		d          *Dialect
		payload    []byte
		sent, read uint64
	}{
		{"nobody uses payloads", New(nil, false), nil, ours, theirs},
		{"another program does", New(nil, false), []byte("text"), 0, theirs},
		{"our program does", New(nil, true), nil, 0, 0},
	} {
		test.d.Answered(0, test.payload)
		if sent, read := test.d.Sent(ours), test.d.Read(theirs); sent != test.sent || read != test.read {
			t.Errorf("%s: sent %d and read %d, want %d and %d", test.does, sent, read, test.sent, test.read)
		}
	}
}
