package member

import (
	"net/netip"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Extension: admission. SWIM adds a member on any alive update, so one forged packet can invent a member or redirect its traffic. Here
// a member is listed at an address only after it has responded there.

// admit applies an alive update that supersedes the entry m, or asks for the probe that must come first.
func (t *Table) admit(now time.Duration, m *entry, c Claim, trust Trust) Change {
	c = t.locate(m, c, trust)
	listed := m.State.Live() && c.Stamp.Life == m.Stamp.Life
	switch {
	case !t.isUsable(&c, trust):
		return Change{}
	case listed && c.Addr == m.Addr && (trust == Own || acceptsRefutation(m, &c)):
		moved := c.Named != nil && *c.Named != m.Says()
		change := t.setState(now, m, c)
		change.Check = moved // it advertises a new address: does it still respond at the old one?
		return change
	case !m.State.Live() && len(t.ring) >= t.cfg.MaxMembers:
		return Change{Full: true}
	case trust == Own:
		return t.setState(now, t.entryOf(c.Name), c)
	case listed && m.State == Alive && c.Addr != m.Addr:
		return Change{Member: m.member(), Check: true} // it claims a new address: does it still respond at the old one?
	}
	return Change{Member: Member{Claim: c, Suspicion: m.suspicion()}, Meet: true}
}

// Met applies the result of the probe that Change.Meet has asked for: whether the instance has responded.
func (t *Table) Met(now time.Duration, c Claim, there bool) Change {
	switch {
	case c.Name == t.self.Name:
		return t.resolveDuplicate(now, c, there)
	case there:
		return t.Apply(now, c, Own)
	}
	return t.releaseWithheldDeath(c)
}

// isUsable reports whether an update has a valid name, and an address that this node may contact. So that a forged packet cannot direct
// traffic at local services, a loopback or link-local address counts only if this node has one too, or has no address yet and got the
// update over TCP. An address with a zone was seen on that very link. Reserved addresses also need TCP.
func (t *Table) isUsable(c *Claim, trust Trust) bool {
	ip, own := c.Addr.Addr().Unmap(), t.self.Addr.Addr().Unmap()
	local := ip.IsLoopback() && !own.IsLoopback() || ip.IsLinkLocalUnicast() && ip.Zone() == "" && !own.IsLinkLocalUnicast()
	if ip.Is4() && (ip.As4()[0] == 0 || ip.As4() == [4]byte{255, 255, 255, 255}) || isReserved(ip) && !isReserved(own) && trust == Gossip {
		return false
	}
	return Within(t.cfg.Networks, ip) && c.Addr.Port() != 0 && !ip.IsUnspecified() && !ip.IsMulticast() &&
		(!local || own.IsUnspecified() && trust != Gossip) && len(c.Name) <= MaxName && Printable(c.Name)
}

// isReserved reports whether an address is in 240.0.0.0/4, which some clouds assign to pods.
func isReserved(ip netip.Addr) bool { return ip.Is4() && ip.As4()[0] >= 240 }

// Within reports whether an address is in one of the networks, or there are none.
func Within(networks []netip.Prefix, ip netip.Addr) bool {
	return len(networks) == 0 || slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Contains(ip.Unmap().WithZone("")) })
}

// MaxName is the maximum length of a member's name, in bytes.
const MaxName = 255

// Printable reports whether a text is valid UTF-8 with only printable characters, and so is safe to show in a terminal or a log.
func Printable(text string) bool {
	return utf8.ValidString(text) && !strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}
