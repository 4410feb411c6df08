package memberlist

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nekton-go/nekton/transport/network"
)

// A blocker is every delegate. It blocks in one method, or in all of them, until it is released.
type blocker struct {
	method  string        // empty: all methods
	isArmed atomic.Bool   // no call blocks before that
	entered chan struct{} // gets a value when a call blocks
	release chan struct{}
}

func newBlocker(method string) *blocker {
	return &blocker{method: method, entered: make(chan struct{}, 1), release: make(chan struct{})}
}

func (b *blocker) attach(c *Config) {
	c.Delegate, c.Events, c.Conflict, c.Alive, c.Merge, c.Ping, c.NodeSelection = b, b, b, b, b, b, b
}

func (b *blocker) enter(method string) {
	if !b.isArmed.Load() || b.method != "" && b.method != method {
		return
	}
	select {
	case b.entered <- struct{}{}:
	default:
	}
	<-b.release
}

func (b *blocker) NodeMeta(int) []byte                             { b.enter("NodeMeta"); return nil }
func (b *blocker) NotifyMsg([]byte)                                { b.enter("NotifyMsg") }
func (b *blocker) GetBroadcasts(int, int) [][]byte                 { b.enter("GetBroadcasts"); return nil }
func (b *blocker) LocalState(bool) []byte                          { b.enter("LocalState"); return nil }
func (b *blocker) MergeRemoteState([]byte, bool)                   { b.enter("MergeRemoteState") }
func (b *blocker) NotifyJoin(*Node)                                { b.enter("NotifyJoin") }
func (b *blocker) NotifyUpdate(*Node)                              { b.enter("NotifyUpdate") }
func (b *blocker) NotifyLeave(*Node)                               { b.enter("NotifyLeave") }
func (b *blocker) NotifyConflict(_, _ *Node)                       { b.enter("NotifyConflict") }
func (b *blocker) NotifyAlive(*Node) error                         { b.enter("NotifyAlive"); return nil }
func (b *blocker) NotifyMerge([]*Node) error                       { b.enter("NotifyMerge"); return nil }
func (b *blocker) AckPayload() []byte                              { b.enter("AckPayload"); return nil }
func (b *blocker) NotifyPingComplete(*Node, time.Duration, []byte) { b.enter("NotifyPingComplete") }

func (b *blocker) SelectNodes(all []*NodeState) ([]*NodeState, *NodeState) {
	b.enter("SelectNodes")
	return all, nil
}

const blockedDelegate = "a delegate is blocked"

// causeAllCalls makes a node call each method of its delegates, unless an earlier call blocks.
func causeAllCalls(m, peer, twin *Memberlist) {
	addr := []string{hostAddr(0)}
	go m.UpdateNode(time.Second)
	_, _ = peer.Join(addr)
	_ = peer.SendBestEffort(m.LocalNode(), []byte("hello"))
	peer.config.Delegate.(*program).setMeta("changed")
	_ = peer.UpdateNode(time.Second)
	time.Sleep(3 * time.Second)
	_, _ = twin.Join(addr)
	_ = twin.Shutdown()
	_ = peer.Leave(time.Second)
}

func TestABlockedDelegateCausesOneWarning(t *testing.T) {
	skipIfShort(t)
	for _, method := range []string{
		"NodeMeta", "NotifyMsg", "GetBroadcasts", "LocalState", "MergeRemoteState", "NotifyJoin", "NotifyUpdate", "NotifyLeave",
		"NotifyConflict", "NotifyAlive", "NotifyMerge", "AckPayload", "NotifyPingComplete", "SelectNodes", "",
	} {
		t.Run(method, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l, b := newLAN(t), newBlocker(method)
				defer close(b.release)
				l.Break(network.Fault{Latency: time.Millisecond}) // A ping that takes no time is not reported.
				m := l.start("m", 0, b.attach)
				b.isArmed.Store(true)
				go causeAllCalls(m, l.start("peer", 1, newProgram("first").attach), l.start("peer", 2, nil))
				select {
				case <-b.entered:
				case <-time.After(time.Minute):
					t.Fatal("the method was not called")
				}
				for _, step := range []struct {
					pause    time.Duration
					warnings int
				}{{blockedAfter - time.Millisecond, 0}, {2 * time.Millisecond, 1}, {90 * time.Second, 1}} {
					time.Sleep(step.pause)
					lines := l.logged(blockedDelegate)
					if len(lines) != step.warnings || len(lines) > 0 && !strings.Contains(lines[0], "call="+method) {
						t.Errorf("%+v: logged %q", step, lines)
					}
				}
			})
		})
	}
}

func TestABusyDelegateCausesNoWarningAndALaterBlockIsStillReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, b := newLAN(t), newBlocker("NotifyMsg")
		defer close(b.release)
		m := l.start("m", 0, b.attach)
		b.isArmed.Store(true)
		for i, step := range []struct {
			blocks   time.Duration
			warnings int
		}{{9 * time.Second, 0}, {9 * time.Second, 0}, {11 * time.Second, 1}, {11 * time.Second, 1}, {70 * time.Second, 2}} {
			sendReliable(t, m, m.LocalNode(), "hello")
			time.Sleep(step.blocks)
			b.release <- struct{}{}
			if lines := l.logged(blockedDelegate); len(lines) != step.warnings {
				t.Errorf("after call %d, the log has %q", i, lines)
			}
		}
	})
}
