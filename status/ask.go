package status

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/nekton-go/nekton/report"
)

// An asker asks all members, once for all pages that are open.
type asker struct {
	from  report.Source
	last  atomic.Pointer[view] // nil: nobody has asked yet
	turn  chan struct{}        // has room for whoever asks all members, and guards what follows
	tried time.Time            // when they have last tried out their ways to each other
}

const (
	// Pages ask again after so long. A large cluster is asked less often.
	pause          = time.Second
	pausePerMember = 20 * time.Millisecond

	// Members that hang, or whose hosts are down, do not hold the page up for longer. The first look is a short one.
	firstPatience   = time.Second
	patience        = 2500 * time.Millisecond
	patiencePerMute = 100 * time.Millisecond // for each member that did not answer last time

	tryEvery   = 15 * time.Second
	mostTrying = 32               // members: in larger clusters, trying out all ways takes too long for a page
	old        = 30 * time.Second // a view that is older says nothing about now
	mostOthers = 3                // that are asked who is there, if the first one does not answer any more
)

// ask returns what all members say, or have said a moment ago.
func (a *asker) ask(ctx context.Context) (*view, error) {
	select {
	case a.turn <- struct{}{}:
		defer func() { <-a.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	last := a.last.Load()
	if last != nil && time.Since(last.at) < time.Duration(last.Pause)*time.Millisecond {
		return last, nil
	}
	addresses, before, long, try := []string{""}, last, firstPatience, false
	if last != nil {
		addresses = append(addresses, last.others()...)
		long = patience + time.Duration(last.mute)*patiencePerMute
		try = len(last.all.Nodes) <= mostTrying && time.Since(a.tried) >= tryEvery
		if time.Since(last.at) >= old {
			before = nil
		}
	}
	var all *report.Cluster
	var from via
	var err error
	for _, address := range addresses {
		limited, cancel := context.WithTimeout(ctx, long)
		from = via{a.from, address, try}
		all, err = report.AskAll(limited, from)
		if cancel(); err == nil || ctx.Err() != nil {
			break
		}
	}
	if err != nil {
		return nil, err
	}
	if try {
		a.tried = time.Now()
	}
	last = look(all, before)
	last.from = from
	a.last.Store(last)
	return last, nil
}

// latest returns the view that the page shows.
func (a *asker) latest(ctx context.Context) (*view, error) {
	if last := a.last.Load(); last != nil && time.Since(last.at) < old {
		return last, nil
	}
	return a.ask(ctx)
}

// A via asks another node first, and may keep members from trying out their ways.
type via struct {
	report.Source
	first string
	try   bool
}

// Inspect is part of [report.Source].
func (v via) Inspect(ctx context.Context, address string, q report.Question) (report.Answer, error) {
	q.Try, q.Referred = q.Try && v.try, q.Referred || v.first != ""
	return v.Source.Inspect(ctx, cmp.Or(address, v.first), q)
}
