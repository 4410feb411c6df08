package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/dialect"
	"github.com/nekton-go/nekton/internal/logs"
	"github.com/nekton-go/nekton/internal/seal"
	"github.com/nekton-go/nekton/internal/wirev1"
	"github.com/nekton-go/nekton/report"
	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/transport"
)

var errForeign = errors.New("the cluster uses memberlist's wire protocol, which supports only nekton members")

// errNoNode is for whatever is neither on nekton's own wire, nor on memberlist's with the label that we have.
var errNoNode = errors.New("not a nekton or memberlist node; if it is a memberlist node with a label, use nekton members -label")

// unlisted says why an address has given no table to listForeign.
func unlisted(err error) error {
	var rejected *seal.RejectedError
	if errors.As(err, &rejected) {
		switch rejected.Reason {
		case seal.DropKey, seal.DropNoKeys, seal.DropUnauthenticated:
			return fmt.Errorf("nekton: %w", fmt.Errorf("%w: %v", nekton.ErrRefused, rejected.Reason))
		}
	}
	return fmt.Errorf("nekton: %w", errNoNode)
}

// isForeign reports whether a member that has not answered our question speaks memberlist's wire.
func isForeign(ctx context.Context, cfg *nekton.Config, err error) bool {
	if errors.Is(err, report.ErrOther) {
		_, err = listForeign(ctx, cfg, "")
	}
	return err == nil
}

// listForeign gets the table of a member on memberlist's wire. It sends an empty one, so this process becomes no member.
func listForeign(ctx context.Context, cfg *nekton.Config, label string) (a report.Answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	keys := new(seal.Keyring)
	if err := keys.Replace(seal.Required, cfg.Keys...); err != nil {
		return a, err
	}
	layer, err := seal.V1(seal.Config{Keyring: keys, Label: label})
	if err != nil {
		return a, err
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", cfg.Join[0])
	if err != nil {
		return a, unlisted(err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	framing := layer.Stream(new(seal.Buffers), conn, transport.Limits{}, true)
	table := swim.Frame{Kind: swim.FrameOpen}
	if err = framing.Write(wirev1.Wire{}.AppendFrame(nil, &table)); err != nil {
		return a, unlisted(err)
	}
	b, err := framing.Next()
	if err != nil {
		return a, unlisted(err)
	}
	if err = (wirev1.Wire{}).ParseFrame(b, &table); err != nil && table.Kind == 0 {
		return a, err
	}
	if table.Kind != swim.FrameOpen {
		return a, fmt.Errorf("%w: %s", nekton.ErrRefused, logs.Sentence(table.Refusal))
	}
	a.Time, a.Name = time.Now(), dialect.Owner(table.Rows, transport.AddrOf(conn.RemoteAddr()), "").Name
	states := [...]string{member.Alive: report.Alive, member.Suspect: report.Suspect, member.Dead: report.Failed, member.Left: report.Left}
	for _, r := range table.Rows {
		a.Members = append(a.Members, report.Member{Name: r.Name, Addr: r.Addr, State: states[r.State]})
		if r.State == member.Alive {
			a.Alive++
		}
	}
	slices.SortFunc(a.Members, func(x, y report.Member) int { return strings.Compare(x.Name, y.Name) })
	return a, nil
}
