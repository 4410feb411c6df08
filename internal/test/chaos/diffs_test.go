package chaos

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"
)

// editSteadily plans small changes of values, which travel as differences: by gossip at the lower rates, and in batches at the
// highest.
func (p *planner) editSteadily(at time.Duration) time.Duration {
	writers := p.shuffled()[:1+p.rand.IntN(len(p.machines))]
	rate, size := pick(p, 2, 10, 50), pick(p, 50, 400, 1200, 1340, 4000, 65_480, 200_000)
	lasts := p.between(100*time.Second, 200*time.Second) / time.Duration(rate)
	if size > 4000 {
		lasts /= 10 // this saves CPU time
	}
	return p.share(at, writers, rate, size, lasts)
}

// paddingOf returns the padding of a value. Successive versions of the same size differ in two places, and in their length.
func paddingOf(v value) []byte {
	if v.Size == 0 {
		return nil
	}
	padding := make([]byte, v.Size)
	_, _ = rand.NewChaCha8([32]byte{byte(v.Process)}).Read(padding)
	rng := rand.New(rand.NewPCG(uint64(v.Process), uint64(v.Version)))
	return slices.Insert(padding, rng.IntN(v.Size), fmt.Appendf(nil, "%*d", rng.IntN(40), v.Version)...)
}

// checkPadding: a value that is read is byte for byte the one that was set.
func (w *world) checkPadding(reader *process, v value) {
	w.verify(valuesMonotonic, slices.Equal(v.Padding, paddingOf(v)),
		"%s reads other bytes than process %d has set in version %d", reader, v.Process, v.Version)
}
