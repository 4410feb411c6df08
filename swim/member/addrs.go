package member

import (
	"net/netip"
	"slices"
	"time"
)

// A member may have several addresses: its host is on several networks, behind a router, or has just moved. The one
// that it names need not be one at which we reach it. So we keep from where each member has spoken to us, and which other
// addresses it has told us. A member that does not answer where we look for it is asked there, too, and lives from then
// on where it has answered. Claims have only the one that the member names.

// Says is the address that the member names, which is what others are told.
func (c *Claim) Says() netip.AddrPort {
	if c.Named != nil {
		return *c.Named
	}
	return c.Addr
}

// At is the same claim about a member that answers us at an address, whatever it names.
func (c Claim) At(addr netip.AddrPort) Claim {
	says := c.Says()
	if c.Addr, c.Named = addr, nil; says != addr {
		c.Named = new(netip.AddrPort) // seldom
		*c.Named = says
	}
	return c
}

// sameAddr compares addresses without their zones, which are names that each host gives.
func sameAddr(a, b netip.AddrPort) bool {
	return a.Port() == b.Port() && a.Addr().WithZone("") == b.Addr().WithZone("")
}

// otherAddrs are those of a member besides the one at which we reach it.
type otherAddrs struct {
	spoken []netip.AddrPort // from where somebody has spoken under its name, the newest first
	told   []netip.AddrPort // that it has told us
}

const (
	maxSpoken   = 3       // addresses that are kept for each name
	maxTold     = 8       // the same
	maxSpeakers = 1 << 14 // names for which they are kept. Anybody may invent some
)

// Spoke notes from where somebody has spoken under a name. Port 0 stands for the one that the member names.
func (t *Table) Spoke(name string, from netip.AddrPort) {
	m := t.members[name]
	if name == "" || m != nil && (m == t.self || m.Addr.Addr() == from.Addr()) {
		return
	}
	known := t.otherAddrs[name]
	if slices.Contains(known.spoken, from) {
		return
	}
	known.spoken = append([]netip.AddrPort{from}, known.spoken[:min(len(known.spoken), maxSpoken-1)]...)
	t.keepAddrs(name, known)
}

// forgetSpoken forgets that a member has spoken from where it lives.
func (t *Table) forgetSpoken(m *Member) {
	if known, ok := t.otherAddrs[m.Name]; ok {
		known.spoken = slices.DeleteFunc(known.spoken, func(at netip.AddrPort) bool { return at.Addr() == m.Addr.Addr() })
		if t.otherAddrs[m.Name] = known; len(known.spoken)+len(known.told) == 0 {
			delete(t.otherAddrs, m.Name)
		}
	}
}

// Told notes which other addresses a member has. It said so in an answer to us, or to somebody whom we have asked.
func (t *Table) Told(name string, others []netip.AddrPort) {
	if known := t.otherAddrs[name]; len(others) > 0 {
		known.told = slices.Clone(others[:min(len(others), maxTold)])
		t.keepAddrs(name, known)
	}
}

func (t *Table) keepAddrs(name string, known otherAddrs) {
	if _, ok := t.otherAddrs[name]; !ok && len(t.otherAddrs) >= maxSpeakers {
		clear(t.otherAddrs)
	}
	t.otherAddrs[name] = known
}

// Elsewhere lists where the member of a claim may be besides its address. Others may have named more.
func (v View) Elsewhere(c Claim, more ...netip.AddrPort) (list []netip.AddrPort) {
	if c.Stamp.Life == (Life{}) {
		return nil // on memberlist's wire, another process could answer there
	}
	held, known := v.Get(c.Name), v.t.otherAddrs[c.Name]
	for _, at := range slices.Concat([]netip.AddrPort{c.Says(), held.Addr, held.Says()}, known.spoken, known.told, more) {
		if at.Port() == 0 {
			at = netip.AddrPortFrom(at.Addr(), c.Says().Port())
		}
		there := c.At(at)
		if at.IsValid() && at != c.Addr && !slices.Contains(list, at) && v.t.usable(&there, Gossip) {
			list = append(list, at)
		}
	}
	return list
}

// Host says which addresses our host has, if we listen on more than one.
func (t *Table) Host(has []netip.AddrPort) { t.host = has }

// Here reports whether an address may be ours.
func (v View) Here(at netip.AddrPort) bool {
	same := func(own netip.AddrPort) bool { return sameAddr(at, own) }
	return same(v.t.self.Addr) || v.t.self.Addr.Addr().IsUnspecified() || slices.ContainsFunc(v.t.host, same)
}

// Astray reports whether our host no longer has the address that we name. One that the program has given is always right.
func (t *Table) Astray() bool {
	return t.learned && len(t.host) > 0 && !slices.ContainsFunc(t.host, func(at netip.AddrPort) bool { return sameAddr(at, t.self.Addr) })
}

// OtherAddrs are the addresses of our host besides the one that we name, as far as others may reach them. Those that mean
// something only to hosts on the same link come last.
func (v View) OtherAddrs() (list []netip.AddrPort) {
	for _, link := range []bool{false, true} {
		for _, at := range v.t.host {
			ip := at.Addr()
			if usable := !link && ip.IsGlobalUnicast() || link && ip.Is6() && ip.IsLinkLocalUnicast(); usable && !sameAddr(at, v.t.self.Addr) {
				list = append(list, at)
			}
		}
	}
	return list[:min(len(list), maxTold)]
}

// Addrs lists the addresses that are those of a member and of nobody else.
func (v View) Addrs(m Member) []netip.AddrPort {
	list := v.t.otherAddrs[m.Name].told
	if m.Name == v.t.self.Name {
		list = v.t.host
	}
	return append([]netip.AddrPort{m.Addr, m.Says()}, list...)
}

// locate says where to look for the member of a claim, whatever it names: a live process is where it has answered us.
func (t *Table) locate(m *Member, c Claim, trust Trust) Claim {
	if m.State.Live() && m.Stamp.Life == c.Stamp.Life {
		return c.At(m.Addr)
	}
	if !t.usable(&c, trust) {
		if others := t.View().Elsewhere(c); len(others) > 0 {
			return c.At(others[0])
		}
	}
	return c
}

// Found notes that a live member has answered at another address than before.
func (t *Table) Found(c Claim) (change Change) {
	m := t.members[c.Name]
	if m == nil || m == t.self || !m.State.Live() || m.Stamp.Life != c.Stamp.Life || m.Addr == c.Addr {
		return Change{}
	}
	change.Was, change.Former = m.State, m.Claim
	m.Claim, t.heirs = m.Claim.At(c.Addr), nil
	t.forgetSpoken(m)
	change.Member = *m
	return change
}

// Relocate says that we live at another address from now on.
func (t *Table) Relocate(now time.Duration, to netip.AddrPort) Change {
	c := t.self.Claim
	if to == c.Addr || !c.State.Live() {
		return Change{}
	}
	if !c.Addr.Addr().IsUnspecified() { // else nobody has heard of another one
		c.Stamp.Incarnation++
	}
	c.Addr = to
	return t.setState(now, t.self, c)
}
