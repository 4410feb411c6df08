package engine

import "github.com/nekton-go/nekton/swim"

// joining tracks whether the node has caught up with a cluster. It depends on what the node knows, and not on how a connection ended:
// a push-pull may break after it has brought everything, and then no further one is due. The engine's lock guards it.
type joining struct {
	synced bool // the node has merged a peer's membership list, or found that its own is equal to one
	done   bool // synced, and every member on that list has answered and sent its values, or failed to
}

// noteFrame is called after the node has taken a frame. Three kinds complete the peer's list: its answer to our push-pull, the
// remainder of its own, and the opening of a peer that knows only itself.
func (e *Engine) noteFrame(f *swim.Frame) {
	if f.Kind == swim.FrameAnswer || f.Kind == swim.FrameRest || f.Kind == swim.FrameOpen && f.Join {
		e.joining.synced = true
	}
	e.noteFingerprint(f.From.Name, f.Print)
}

// noteFingerprint is called with the fingerprint of a peer's membership list. One that differs from ours leads to a push-pull.
func (e *Engine) noteFingerprint(peer string, fingerprint uint64) {
	if view := e.node.Core().View(); !e.joining.synced && fingerprint == view.Fingerprint() {
		e.joining.synced = view.Get(peer).State.Live()
	}
}

// updateJoining is called after every input.
func (e *Engine) updateJoining() {
	if j := &e.joining; j.synced && !j.done {
		j.done = e.node.Core().View().Others() > 0 && !e.node.Meeting()
	}
}

// HasJoinedLocked reports whether the node has ever known all that another member knew. The caller holds the lock, as within Do or Until.
func (e *Engine) HasJoinedLocked() bool { return e.joining.done }
