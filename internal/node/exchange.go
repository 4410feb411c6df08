package node

import (
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/nekton-go/nekton/swim"
	"github.com/nekton-go/nekton/swim/member"
	"github.com/nekton-go/nekton/swim/repair"

	"github.com/nekton-go/nekton/internal/fields"
	"github.com/nekton-go/nekton/store"
	"github.com/nekton-go/nekton/types"
)

// Values travel on the streams of a push-pull, in the field State. The rows of the answer say how
// much is held of the values of each member. The opener answers with what the other side lacks,
// and asks for what it lacks itself:
//
//	1 │ delta            values of a member
//	2 │ name │ digest    a question: this is what we have
//	3 │ account          what the sender says of itself: see parts.go
//	4 │ sizes            how much the values of some members take: see pull.go
//	5 │ place            the stream stays open: see idle.go
//	6 │ proposal         what the voters are, or are to be: see voters.go
//	10 │ departures      who has failed or left, and when: see departures.go
//
// Entries of other kinds have one field with its length, and are skipped. Package engine has 7 to 9: see
// paths.go and question.go there. docs/wire-v2.md lists all kinds.
const (
	hasDelta    = 1
	wants       = 2
	hasAccount  = 3
	hasSizes    = 4
	isIdle      = 5
	hasProposal = 6

	hasDepartures = 10
)

// EntryIn returns the first entry of a kind in the state of a frame.
func EntryIn(state []byte, kind byte) ([]byte, bool) {
	for r := (fields.Reader{B: state}); len(r.B) > 0 && !r.Bad; {
		is, field := r.Byte(), r.Bytes()
		if is == wants {
			r.Bytes()
		}
		if is == kind && !r.Bad {
			return field, true
		}
	}
	return nil, false
}

// maxState is how many bytes of values one frame brings. What is left comes with the next
// push-pull, which follows at once.
const maxState = 2 * store.MaxDelta

// Frame takes a frame of a stream. If dial is not nil, we have opened the stream, and otherwise the
// other side has. Frame returns our answer, whose kind is 0 if there is none, and whether more may
// come after it.
func (n *Node) Frame(now time.Duration, dial *swim.Dial, f *swim.Frame) (answer swim.Frame, more bool) {
	before := n.core.View().Fingerprint()
	answer, ok := n.core.Frame(now, dial, f)
	n.followCore(now)
	if n.memberlist || !ok {
		return answer, false // the core has said all
	}
	n.expectValues(now, &f.From)
	for i := range f.Rows {
		n.expectValues(now, &f.Rows[i])
		n.hearGoodbye(now, &f.Rows[i].Claim)
	}
	switch f.Kind {
	case swim.FrameOpen:
		more = true
		n.introduce(&answer)
		n.mergeValues(now, f, &answer, true)
		n.answerDepartures(now, f, &answer)
		if n.goesOnAlone() && !n.core.View().Get(f.From.Name).State.Live() {
			answer.Rows = []repair.Row{answer.From} // we accuse nobody, but the other side has to know that we do not list it
		}
	case swim.FrameAnswer:
		n.mergeValues(now, f, &answer, !f.Join) // all others know what a newcomer learns
		n.learnDepartures(now, &dial.First, f)
		more = n.askForValues(now, dial, f, &answer)
		told := map[string]bool{f.From.Name: true}
		for i := range f.Rows {
			told[f.Rows[i].Name] = true
		}
		for i := range answer.Rows {
			if r := &answer.Rows[i]; !told[r.Name] {
				n.giveValues(&answer, types.NodeId(r.Name), nil)
			}
		}
		if len(answer.Rows)+len(answer.State) == 0 {
			answer.Kind = 0 // the other side lacks nothing
		}
	case swim.FrameRest, swim.FrameState:
		if dial != nil {
			n.pull.end(now, dial)
		}
		n.mergeValues(now, f, &answer, dial == nil || !dial.First.Join)
		// A request for values is answered even if we hold none of them yet, or the peer would see a broken connection.
		if _, asked := EntryIn(f.State, wants); asked {
			answer.Kind, answer.From = swim.FrameState, repair.Row{Claim: n.core.View().Self().Claim}
		}
	case swim.FramePing:
		n.acceptIdle(now, f, &answer)
		n.hearPing(now, f, &answer)
	case swim.FrameAck:
		n.mergeValues(now, f, &answer, true)
		n.openedIdle(now, dial, f)
		n.hearAck(now, dial, f)
	}
	if f.Print == n.core.View().Fingerprint() { // where UDP is blocked, this is the only sign
		n.maybeAskDepartures(now, f.From.Name)
	}
	if answer.Kind == swim.FrameAnswer || answer.Kind == swim.FrameAck { // now the other side lists us
		own := n.ownAccount()
		answer.State = fields.Append(append(answer.State, hasAccount), own.append(nil))
	}
	if sizes := n.sizes(&answer); answer.Kind == swim.FrameAnswer && len(sizes) > 1 {
		answer.State = fields.Append(append(answer.State, hasSizes), sizes)
	}
	if answer.Kind != 0 {
		n.addDigest(&answer.From)
		for i := range answer.Rows {
			n.addDigest(&answer.Rows[i])
		}
	}
	learned := n.core.View().Fingerprint() != before
	if answered := f.Kind == swim.FrameAnswer || f.Kind == swim.FrameState; answered && (learned || !more) {
		n.core.Repairs().Compared(now, learned, n.core.View().Get(n.nextHelper(now)).Addr)
	}
	if learned && len(f.State) >= store.MaxDelta {
		n.core.Repairs().Again(now) // there may be more
	}
	return answer, more
}

// goesOnAlone reports whether nobody answers us, and we are in quorum all the same, as the only voter.
func (n *Node) goesOnAlone() bool {
	return n.core.CutOff() && n.Quorum.Votes(n.ID(n.cfg.Name)) && n.Quorum.InQuorum()
}

// Broken says that a stream of ours could not be opened, or ended before it was answered. Where tables
// cannot be compared with a live member, we tell our own values once more in packets.
func (n *Node) Broken(now time.Duration, dial *swim.Dial, refused bool) {
	if refused {
		n.core.Refused(now, dial)
	}
	if dial.First.Idle != 0 {
		n.openedIdle(now, dial, &swim.Frame{})
	}
	n.endCall(now, dial.First.Seq, false)
	if dial.First.Kind == swim.FrameOpen && !n.memberlist {
		n.pull.fail(now, dial, n.core.View().Live(), n.rng)
		n.pull.asked = member.Hash(n.core.View().Whose(dial.To)) // others first
	}
	view := n.core.View()
	if dial.First.Kind == swim.FrameOpen && !n.memberlist && view.Get(view.Whose(dial.To)).State.Live() &&
		n.Values.Retell(types.NodeId(n.cfg.Name)) {
		n.news.Add(n.cfg.Name, false)
	}
}

// maxFirst is how much of our values the first frame of a newcomer brings. Bytes.
const maxFirst = 32 << 10

// PushPull is a push-pull with the member at an address.
func (n *Node) PushPull(with netip.AddrPort) swim.Dial {
	d := n.core.PushPull(with)
	n.introduce(&d.First)
	return d
}

// introduce says that we publish something, so that a node learns it together with our name. Where tables are compared,
// it adds what we publish if that is short. A joining node also asks for all departures.
func (n *Node) introduce(f *swim.Frame) {
	if n.memberlist {
		return
	}
	n.addDigest(&f.From)
	limit := n.cfg.Protocol.Budget
	switch {
	case f.Kind != swim.FrameOpen && f.Kind != swim.FrameAnswer:
		return
	case f.Kind == swim.FrameOpen && f.Join:
		limit = maxFirst
		f.State = fields.Append(append(f.State, hasDepartures), []byte{departureRequest})
	}
	if delta := n.Values.AppendNews(nil, types.NodeId(n.cfg.Name), math.MaxInt, limit); len(delta) > 0 {
		f.State = fields.Append(append(f.State, hasDelta), delta)
	}
}

// addDigest adds to a row how much we hold of the values of a living member, or what one says that has not answered us yet.
func (n *Node) addDigest(r *repair.Row) {
	if r.State.Live() {
		r.Values = n.Values.AppendDigest(nil, types.NodeId(r.Name))
	}
	if len(r.Values) == 0 {
		for _, e := range n.early[r.Name] {
			if e.digest {
				r.Values = e.piece
			}
		}
	}
}

// expectValues notes how much somebody else holds of the values of a living member, or of one that has not answered us yet.
func (n *Node) expectValues(now time.Duration, r *repair.Row) {
	if !r.State.Live() || len(r.Values) == 0 || r.Name == n.cfg.Name {
		return
	}
	m := n.core.View().Get(r.Name)
	switch order := r.Stamp.Life.Compare(m.Stamp.Life); {
	case !m.State.Live() || order > 0:
		n.keepEarly(r.Name, earlyPiece{piece: r.Values, digest: true, since: now}, maxEarly)
	case order == 0:
		n.Values.Expect(types.NodeId(r.Name), m.Stamp.Life, r.Values)
	}
}

// askForValues asks for the values that the other side has and we lack, as far as there is room, and gives those that it lacks.
func (n *Node) askForValues(now time.Duration, dial *swim.Dial, f, answer *swim.Frame) (asked bool) {
	rows := f.Rows
	if !slices.ContainsFunc(rows, func(r repair.Row) bool { return r.Name == f.From.Name }) {
		rows = append(rows[:len(rows):len(rows)], f.From)
	}
	sizes, large, busy := sizesIn(f.State), 0, n.pull.busy(now) || n.pull.spares(now, dial.To)
	for i := range rows {
		r := &rows[i]
		if !r.State.Live() {
			continue
		}
		id, size := types.NodeId(r.Name), sizes[r.Name]
		switch order, err := n.Values.Compare(id, r.Values); {
		case err != nil || order < 0 && (r.Name == n.cfg.Name || n.valuesWait(r.Name, r.Stamp.Life)):
		case order < 0 && (size == 0 || !busy && large < n.pull.room && n.Values.Newest(id, r.Values)):
			answer.State = append(answer.State, wants)
			answer.State = fields.Append(answer.State, r.Name)
			answer.State = fields.Append(answer.State, n.Values.AppendDigest(nil, id))
			if asked = true; size > 0 {
				large, n.pull.asked = large+size, member.Hash(r.Name)
			}
		case order > 0:
			n.giveValues(answer, id, r.Values)
		}
	}
	if large > 0 {
		n.pull.begin(now, dial)
		n.core.Repairs().Asked(n.pull.next)
	}
	return asked
}

// giveValues adds the values that the other side lacks, by its digest. If it has not asked for them, it is only told of large ones:
// it may be getting them from others.
func (n *Node) giveValues(answer *swim.Frame, id types.NodeId, digest []byte) {
	delta := n.Values.AppendDelta(nil, id, digest)
	if answer.Kind == swim.FrameRest && len(delta) > largeValue {
		delta = n.Values.AppendNotice(nil, id, math.MaxInt)
	}
	if len(delta) > 0 && (len(answer.State) == 0 || len(answer.State)+len(delta) <= maxState) {
		answer.State = fields.Append(append(answer.State, hasDelta), delta)
	}
}

// mergeValues takes in values, and answers questions. All others wait meanwhile, so there is one of each for a member.
func (n *Node) mergeValues(now time.Duration, f, answer *swim.Frame, tell bool) {
	type piece struct {
		kind byte
		id   string
	}
	done := map[piece]bool{}
	for r := (fields.Reader{B: f.State}); len(r.B) > 0 && !r.Bad && len(done) < swim.MaxRows; {
		kind, what := r.Byte(), r.Bytes()
		id, digest := what, []byte(nil)
		switch kind {
		case hasDelta:
			id, _, _ = store.About(what)
		case wants:
			digest = r.Bytes()
		case hasAccount:
			told := parseAccount(what, f.From.Addr.Addr().Zone())
			n.learn(now, f.From.Name, &told)
			n.core.AlsoAt(f.From.Name, told.addrs)
			continue
		default:
			continue // sizes, or of a later release
		}
		p := piece{kind, string(id)}
		if !done[p] && kind == wants {
			n.giveValues(answer, types.NodeId(id), digest)
		} else if !done[p] {
			n.takeValues(now, f.From.Name, what, tell)
		}
		done[p] = true
	}
}
