package lease

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/nekton-go/nekton"
	"github.com/nekton-go/nekton/internal/attach"
)

// batchTopic is the topic of batches.
const batchTopic = "nekton/lease/renew"

// maxBatch is how many renewals a batch or a summary may have. With the longest names, a batch is half of [nekton.MaxMessage].
const maxBatch = 256

// A batch is several renewals of one node in one request. It is sent as JSON, and answered with a result for each, in the same order.
type batch struct {
	Voters   []string // the sender's voter list
	Renewals []renewal
}

// A renewal has the fields of a [request] that differ between the holders of a node.
type renewal struct {
	Lease  string
	Exact  []byte `json:",omitempty"`
	To     string
	Term   time.Duration
	Number int64
}

func renewalOf(r request) renewal {
	return renewal{Lease: r.Lease, Exact: r.Exact, To: r.To, Term: r.Term, Number: r.Number}
}

// request returns the renewal as a request of its own.
func (r renewal) request(voters []string) request {
	return request{Lease: r.Lease, Exact: r.Exact, To: r.To, Term: r.Term, Number: r.Number, Voters: voters, Renewal: true}
}

// A result is a voter's answer to one renewal of a batch.
type result struct {
	response
	Refusal string `json:",omitempty"` // the text of the error; empty for a grant
}

// judge answers each renewal as if it had come alone: rule V4 of docs/internals/leases.md.
func (b batch) judge(answer func(request) (response, error)) []result {
	results := make([]result, len(b.Renewals))
	for i, r := range b.Renewals {
		var err error
		results[i].response, err = answer(r.request(b.Voters))
		if err != nil {
			results[i].Refusal = err.Error()
		}
	}
	return results
}

// vote converts the result to the vote that the renewal would have got alone. sent is when the batch was sent.
func (r result) vote(voter string, sent moment) vote {
	if r.Refusal != "" {
		return vote{voter: voter, sent: sent, err: &nekton.AnswerError{Member: voter, Text: r.Refusal}}
	}
	return r.response.vote(voter, sent)
}

// handleBatch answers a batch.
func (l *Leases) handleBatch(m nekton.Message) ([]byte, error) {
	if err := attach.MayVoteFor(l.node.AttachPoint(), m.From); err != nil {
		return nil, err
	}
	var b batch
	if err := json.Unmarshal(m.Body, &b); err != nil {
		return nil, err
	}
	if len(b.Renewals) > maxBatch {
		return nil, fmt.Errorf("the batch has %d renewals, the limit is %d", len(b.Renewals), maxBatch)
	}
	voters := l.node.VoterList()
	return json.Marshal(b.judge(func(r request) (response, error) { return l.answer(voters, m.From, r) }))
}

// askBatch sends the renewals of some holders to one voter, and returns a vote for each.
func (l *Leases) askBatch(ctx context.Context, voter string, voters []string, holders []*holder) []vote {
	b := batch{Voters: voters, Renewals: make([]renewal, len(holders))}
	for i, h := range holders {
		b.Renewals[i] = h.renewal
	}
	results := make([]result, 0, len(holders))
	sent := l.clock()
	err := l.call(ctx, voter, batchTopic, encodeJSON(b), &results)
	if err == nil && len(results) != len(holders) {
		err = fmt.Errorf("voter %q has answered %d of %d renewals", voter, len(results), len(holders))
	}
	votes := make([]vote, len(holders))
	for i := range votes {
		if err != nil {
			votes[i] = vote{voter: voter, sent: sent, err: err}
		} else {
			votes[i] = results[i].vote(voter, sent)
		}
	}
	return votes
}
