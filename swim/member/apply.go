package member

import (
	"bytes"
	"math"
	"time"
)

// Trust says where a claim comes from, and so how far it is believed.
type Trust uint8

const (
	Gossip   Trust = iota // a packet of a member
	Exchange              // a table, which may be that of the other side of a partition
	Own                   // our own verdict, or an answer from where the claim says that the member lives
)

// A Change is what a claim has done to the table. The zero value means no change.
type Change struct {
	Member    Member // as it is now; with Meet, as it is claimed to be
	Was       State  // the state before
	Former    Claim  // the claim before, if it was alive at another address; or zero
	Restarted bool   // it is another process now
	Updated   bool   // it says something else about itself, in Meta
	News      bool   // others should hear what we hold now
	Check     bool   // we have to ask the member whether others are right
	Meet      bool   // it has never answered at this address: ask it
	Full      bool   // there is no room for another member
	Replaced  bool   // another process has our name, and we are Left
	Heir      Claim  // that process
}

// Apply judges a claim. For one life of a member (SWIM §4.2):
//
//	claim \ held   alive(j)   suspect(j)   dead(j)     left(j)
//	alive(i)       i > j      i > j [4]    i > j [1]   i > j [1]
//	suspect(i)     i ≥ j      –  [2]       –           –
//	dead(i)        i ≥ j [3]  i ≥ j [3]    –           –
//	left(i)        i ≥ j      i ≥ j        i ≥ j       –
//
// A member clears itself with a higher incarnation, and nobody else can clear it. An accuser
// needs no higher one.
//
// [1] Nobody is listed, or listed elsewhere, before an answer came from there. A member that
// only we have declared dead needs no higher one when it answers.
// [2] A second accuser confirms the suspicion, which makes it shorter. So does whoever holds the member dead since an earlier
// incarnation.
// [3] Told by others, it waits for the end of a short suspicion, in which we ask ourselves.
// [4] If we are one of its accusers, we ping it first, and believe only the answer.
func (t *Table) Apply(now time.Duration, c Claim, trust Trust) (change Change) {
	m := t.members[c.Name]
	switch {
	case m == t.self:
		return t.hearOfUs(c, trust)
	case c.State == Alive:
		return t.hearAlive(now, m, c, trust)
	case c.State == Left && trust == Gossip && (m == nil || !m.State.Live() && c.Stamp.Life.Compare(m.Stamp.Life) > 0):
		return t.hearGoodbye(now, m, c)
	case m == nil || c.Stamp.Life != m.Stamp.Life:
		return Change{} // about a life that we do not know
	case c.Stamp.Incarnation < m.Stamp.Incarnation && c.State == Dead && m.State == Suspect && t.cfg.Rules == Nekton:
		return t.confirm(now, m, c) // [2]
	case c.Stamp.Incarnation < m.Stamp.Incarnation:
		return Change{} // refuted
	case c.State == Dead && trust == Exchange && c.Refused && m.Suspicion.Refused > 0:
		return t.hearDeath(now, m, c) // we have missed the gossip about a crash
	case c.State == Dead && trust == Exchange:
		c.State = Suspect // so that the living hear of it, and refute
	}
	if c.State != Left || c.Stamp.Life == (Life{}) {
		c.Stamp = m.Stamp // only the member itself raises it, also with its goodbye
	}
	switch {
	case c.State == Suspect && m.State == Suspect:
		change = t.confirm(now, m, c)
	case c.State <= m.State:
		return Change{}
	case c.State == Dead && trust == Gossip && t.cfg.Rules == Nekton:
		return t.hearDeath(now, m, c)
	default:
		change = t.setState(now, m, c)
		if c.State == Suspect {
			t.countRefusal(now, m, c)
			change.Check = c.Refused && c.From != t.self.Name
		}
	}
	if trust == Own && m.Suspicion.Silent == 0 && t.cfg.Rules == Nekton {
		m.Suspicion.Silent, m.Suspicion.Health = now, int8(t.Health)
	}
	return change
}

// hearAlive judges a claim that a member is alive.
func (t *Table) hearAlive(now time.Duration, row *Member, c Claim, trust Trust) Change {
	m := row
	if m == nil { // it gets a row only when it has answered
		m = &Member{Claim: Claim{Name: c.Name}}
	}
	live, order := m.State.Live(), c.Stamp.Life.Compare(m.Stamp.Life)
	named := m.Says()
	if trust != Own && c.Stamp.Life != (Life{}) { // on memberlist's wire, another process may have the name
		c = t.locate(m, c, trust)
	}
	believed := c.Stamp.Incarnation > m.Stamp.Incarnation && m.Suspicion.Silent == 0 // [4]
	switch {
	case !t.usable(&c, trust):
		return Change{}
	case trust == Own && m.State == Dead && c.Stamp == m.Stamp:
		return t.setState(now, row, c) // only we have declared it dead, and it answers
	case order == 0 && m.State != Unknown && !follows(c.Stamp.Incarnation, m.Stamp.Incarnation):
		return Change{} // old
	case live && order < 0:
		return Change{} // a former life
	case live && order == 0 && c.Addr == m.Addr && (trust == Own || believed):
		change := t.setState(now, row, c)
		change.Check = c.Named != nil && *c.Named != named // it may have moved: is it still where it was?
		return change
	case !live && len(t.ring) >= t.cfg.MaxMembers:
		return Change{Full: true}
	case trust == Own:
		return t.setState(now, t.admit(c.Name), c)
	case m.State == Alive && order == 0 && c.Addr != m.Addr:
		return Change{Member: *m, Check: true} // it may have moved: is it still where it was?
	}
	return Change{Member: Member{Claim: c, Suspicion: m.Suspicion}, Meet: true}
}

// follows reports whether a member can have incarnation i after j. Every one follows the highest,
// since otherwise an attacker could claim the highest, and the member could never clear itself.
func follows(i, j uint32) bool { return i > j || i < j && j == math.MaxUint32 }

// hearDeath judges a death that somebody else has declared. It may be the accuser whose
// network fails, so the member has the shortest suspicion timeout to refute, counted from
// when we heard of the suspicion. If we never did, it begins now.
func (t *Table) hearDeath(now time.Duration, m *Member, c Claim) (change Change) {
	if m.State == Alive {
		c.State = Suspect
		change = t.setState(now, m, c)
		t.countRefusal(now, m, c)
		change.Check = true
	} else {
		first := t.cfg.BelieveDeaths && !m.Suspicion.Declared
		change = t.confirm(now, m, c)
		change.Check, change.News = change.Check || first, false
	}
	m.Suspicion.Declared = true
	return change
}

// hearGoodbye notes that a member that we have not met has left. The news that it has come may still be
// on its way to us, and others who have met it have to hear that it is gone.
func (t *Table) hearGoodbye(now time.Duration, m *Member, c Claim) Change {
	if !t.usable(&c, Gossip) || len(t.buried) >= t.cfg.MaxMembers {
		return Change{}
	}
	if m == nil {
		m = t.admit(c.Name)
		m.Addr = c.Addr
	}
	return t.setState(now, m, c)
}

// hearOfUs judges a claim about ourselves, and refutes it if it is wrong. Change.Was is then the state that others hold us in.
func (t *Table) hearOfUs(c Claim, trust Trust) Change {
	own, order := &t.self.Stamp, c.Stamp.Life.Compare(t.self.Stamp.Life)
	elsewhere := c.Addr.IsValid() && !sameAddr(c.Addr, t.self.Addr)
	former := c.Stamp == *own && own.Life == (Life{}) && !bytes.Equal(c.Meta, t.self.Meta) // a run that began in the same second
	switch {
	case t.self.State == Left:
		return Change{}
	case order > 0 && trust == Gossip:
		return Change{} // a member that holds a later life of ours says so on a stream, too
	case order > 0 && !elsewhere:
		return t.outlive(c.Stamp.Life) // we have its address, so it has ended
	case order > 0 && c.State == Alive:
		return Change{Member: Member{Claim: c}, Meet: true} // is there another process of our name?
	case order > 0:
		return Change{}
	case c.State == Alive && (order < 0 || !elsewhere && !former && c.Stamp.Incarnation <= own.Incarnation):
		return Change{} // that is our own claim
	case order < 0 || c.Stamp.Incarnation < own.Incarnation:
		return Change{Member: *t.self, Was: Alive, News: true} // the sender has missed our last claim
	}
	return t.refute(c)
}

// refute raises our incarnation above that of a claim that is wrong about us (SWIM §4.2).
func (t *Table) refute(c Claim) Change {
	own := &t.self.Stamp
	if c.Stamp.Incarnation < math.MaxUint32 {
		own.Incarnation = c.Stamp.Incarnation // that of a former run, on memberlist's wire, or an invented one
	}
	own.Incarnation = max(1, own.Incarnation+1)
	t.updateSum(t.self)
	return Change{Member: *t.self, Was: c.State, News: true}
}

// farAhead is a hundred years in the unit of Life.Boot. We outlive no life that is further ahead. Our next
// run begins later, so its limit is above any life that this run takes.
const farAhead = 100 * 365 * 24 * 3_600_000 << 8

// Renew begins another life of ours.
func (t *Table) Renew() Change { return t.outlive(t.self.Stamp.Life) }

// outlive raises our life above one that is claimed under our name, and has ended. It is that of a
// former run whose clock was ahead.
func (t *Table) outlive(life Life) Change {
	const spread = 1 << 16 // so that two runs that outlive the same one do not get the same life
	if life.Boot > t.born+farAhead {
		return Change{} // no clock is that far ahead
	}
	t.self.Stamp.Life = Life{life.Generation, life.Boot + 1 + t.self.Stamp.Boot%spread}
	t.updateSum(t.self)
	return Change{Member: *t.self, Was: Alive, Restarted: true, News: true}
}

// Met takes in the outcome of a probe that Change.Meet has asked for: whether the claimed life is
// there. If it has our name, we are Left from then on, and the higher life keeps the name.
func (t *Table) Met(now time.Duration, c Claim, there bool) Change {
	switch {
	case c.Name != t.self.Name && there:
		return t.Apply(now, c, Own)
	case c.Name != t.self.Name && !t.CutOff:
		return t.standBy(c)
	case c.Name != t.self.Name || t.self.State == Left || c.Stamp.Life.Compare(t.self.Stamp.Life) <= 0:
		return Change{}
	case there:
		own := t.self.Claim
		own.State = Left
		change := t.setState(now, t.self, own)
		change.News, change.Replaced, change.Heir = false, true, c // the name lives on
		return change
	}
	return t.outlive(c.Stamp.Life)
}

// standBy tells others of a death that we declared while nobody answered us: now others do, and that member does not.
func (t *Table) standBy(c Claim) Change {
	m := t.members[c.Name]
	if m == nil || m.State != Dead || m.From != "" || m.Stamp != c.Stamp {
		return Change{}
	}
	m.From = t.self.Name
	return Change{Member: *m, Was: Dead, News: true}
}
