package main

// This file handles the nodes of memberlist itself, which answer no queries.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/internal/wire/dialect"
	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
)

const (
	sweepTimeout = 2 * time.Second // for querying all members
	sweepWidth   = 12              // concurrent queries
)

// members returns the view of the node that the user named. Nodes on memberlist's wire protocol do not tell each other their version, so
// each live member is asked for it.
func (s *source) members(ctx context.Context) (report.Answer, error) {
	a, err := s.connect(ctx, report.Question{})
	forwards := err == nil
	if s.client != nil && supportsNoQueries(err) {
		a, err = s.readList(ctx)
	}
	if s.client == nil || err != nil {
		return a, err
	}
	sweep(ctx, a.Members, func(ctx context.Context, m *report.Member) {
		address, q := s.entry, report.Question{Summary: true}
		switch {
		case forwards:
			q.Of = m.Name
		case m.Name != a.Name:
			address, q.Referred = m.Addr.String(), true
		}
		answer, err := s.queryMemberlist(ctx, address, q)
		m.Release, m.Foreign = answer.Release, errors.Is(err, report.ErrWire)
	})
	return a, nil
}

// findEntry replaces an entry node that answers no queries with a member that does.
func (s *source) findEntry(ctx context.Context) error {
	list, err := s.readList(ctx)
	if err != nil {
		return err
	}
	var addresses []string
	for _, m := range list.Members {
		if m.State == report.Alive && m.Name != list.Name {
			addresses = append(addresses, m.Addr.String())
		}
	}
	// The members are tried in turn, because memberlist logs an error for a connection that is canceled before its label has arrived.
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	found := make(chan string, len(addresses))
	_, _ = inspect.FirstAnswer(ctx, addresses, func(ctx context.Context, address string) (a report.Answer, err error) {
		if err = ctx.Err(); err == nil {
			a, err = s.queryMemberlist(ctx, address, report.Question{Summary: true, Referred: true})
		}
		if err == nil {
			found <- address
		}
		return a, err
	})
	if len(found) == 0 {
		return fmt.Errorf("nekton: %w", errNoAnswer)
	}
	s.entry = <-found
	return nil
}

// sweep calls query concurrently for each member that is alive, until sweepTimeout has passed.
func sweep(ctx context.Context, members []report.Member, query func(context.Context, *report.Member)) {
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	var group sync.WaitGroup
	defer group.Wait()
	slots := make(chan struct{}, sweepWidth)
	for i := range members {
		if members[i].State == report.Alive && ctx.Err() == nil {
			slots <- struct{}{}
			group.Go(func() { query(ctx, &members[i]); <-slots })
		}
	}
}

// readList gets the membership list of the entry node with a push-pull. It sends an empty list, so this process does not join.
func (s *source) readList(ctx context.Context) (a report.Answer, err error) {
	defer func() { err = wrapQueryError(s.entry, err) }()
	conn, err := s.client.Dial(ctx, "tcp", s.entry)
	if err != nil {
		return a, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	framing := s.client.Layer.Stream(new(seal.Buffers), conn, transport.Limits{}, true)
	list := swim.Frame{Kind: swim.FrameOpen, Bare: true}
	if err = framing.Write(s.client.Wire.AppendFrame(nil, &list)); err != nil {
		return a, err
	}
	b, err := framing.Next()
	if err != nil {
		return a, err
	}
	if err = s.client.Wire.ParseFrame(b, &list); err != nil && list.Kind == 0 {
		return a, err
	}
	if list.Kind != swim.FrameOpen {
		return a, &engine.RefusedError{Reason: logs.Sentence(list.Refusal)}
	}
	a.Time, a.Name = time.Now(), dialect.Owner(list.Rows, transport.AddrOf(conn.RemoteAddr()), "").Name
	states := [...]string{member.Alive: report.Alive, member.Suspect: report.Suspect, member.Dead: report.Failed, member.Left: report.Left}
	for _, r := range list.Rows {
		a.Members = append(a.Members, report.Member{Name: r.Name, Addr: r.Addr, State: states[r.State]})
		if r.State == member.Alive {
			a.Alive++
		}
	}
	slices.SortFunc(a.Members, func(x, y report.Member) int { return strings.Compare(x.Name, y.Name) })
	return a, nil
}
