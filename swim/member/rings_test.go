package member

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// After any sequence of inputs, the rings of the zones and the ring without newcomers are the whole ring, filtered.
func TestPartialRingsFollowTheList(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	tab := table()
	v := tab.View()
	for step := range 5000 {
		now := time.Duration(step) * time.Second
		c := claim(fmt.Sprint(rng.IntN(6)), State(1+rng.IntN(7)/4+2*(rng.IntN(8)/7)), 1)
		c.Stamp.Boot = v.Get(c.Name).Stamp.Boot + uint64(rng.IntN(8)/7)
		tab.Apply(now, c, Own)
		tab.SetZone(v.At(rng.IntN(9)).Name, []string{"", "x", "x", "y", "y", "z"}[rng.IntN(6)])

		came := now - time.Duration(rng.IntN(50))*time.Second
		before := v.Before(came)
		want := slices.DeleteFunc(slices.Clone(tab.ring), func(m *entry) bool { return m.Added > came && m != tab.self })
		n := len(want)
		position := slices.Index(want, tab.self)
		if got := before.Live(); got != n || v.HasNewcomers(came) != (got < v.Live()) {
			t.Fatalf("step %d: %d established members, want %d", step, got, n)
		}
		if !slices.Equal(before.Ring().entries, want) || before.Position() != position || before.Others() != n-1 {
			t.Fatalf("step %d: the ring of established members is wrong", step)
		}
		for places := -n; places < 2*n; places++ {
			if got, want := before.At(places), want[(position+places+n)%n]; got.Name != want.Name {
				t.Fatalf("step %d: %s is %d places ahead, want %s", step, got.Name, places, want.Name)
			}
		}

		zones, own := v.Zones()
		zoned := 0
		for i, zone := range zones {
			isOutside := func(m *entry) bool { return v.ZoneOf(m.Name) == "" || Hash(v.ZoneOf(m.Name)) != zone.Place }
			if !slices.Equal(zone.entries, slices.DeleteFunc(slices.Clone(tab.ring), isOutside)) || (zone.Len() == 0 && i != own) {
				t.Fatalf("step %d: zone %d has the wrong members", step, i)
			}
			zoned += zone.Len()
		}
		if zones[own].Place != Hash(v.OwnZone()) || v.IsZoned() != (zoned == v.Live() && len(zones) > 1) {
			t.Fatalf("step %d: %d of %d members are in %d zones, and IsZoned is %v", step, zoned, v.Live(), len(zones), v.IsZoned())
		}
	}
}
