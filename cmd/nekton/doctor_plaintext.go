package main

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/nekton-go/nekton/internal/engine"
	"github.com/nekton-go/nekton/internal/inspect"
	"github.com/nekton-go/nekton/internal/wire/seal"
	"github.com/nekton-go/nekton/internal/wire/wirev2"
	"github.com/nekton-go/nekton/report"
)

// A node of release 0.16 does not report its step of enabling encryption. Its response to a query without a key shows it.

// The steps of enabling encryption, as in report.Answer.
const (
	unknownStep = iota
	sendsPlaintext
	acceptsPlaintext
	rejectsPlaintext
)

// plaintextQueryTimeout limits that query.
const plaintextQueryTimeout = 2 * time.Second

// findEncryptionSteps fills in the steps that nodes with keys have not reported. It returns the nodes that it could not reach for that.
func (s *source) findEncryptionSteps(ctx context.Context, cluster *report.Cluster) (unknown []string) {
	if s.client != nil {
		return nil // memberlist's wire protocol has its policy in the Config
	}
	isUnderWay := slices.ContainsFunc(s.cfg.Keys, func(key []byte) bool { return key == nil }) ||
		slices.ContainsFunc(cluster.Nodes, func(r report.Reply) bool {
			return r.EncryptionStep == sendsPlaintext || r.EncryptionStep == acceptsPlaintext
		})
	isUnknown := func(r *report.Reply) bool { return len(r.Keys) > 0 && r.EncryptionStep == unknownStep }

	var queries sync.WaitGroup
	for i := range cluster.Nodes {
		switch r := &cluster.Nodes[i]; {
		case !isUnknown(r):
		case !isUnderWay && slices.ContainsFunc(r.Refused, isPlaintextRefusal):
			r.EncryptionStep = rejectsPlaintext // further queries would add up to a finding of rejected traffic
		case i == 0:
			queries.Go(func() { r.EncryptionStep = s.encryptionStepAt(ctx, s.cfg.Join[0], r.Name) })
		case inspect.FollowsReferral(r.Addr.String(), nil, s.cfg.Join):
			queries.Go(func() { r.EncryptionStep = s.encryptionStepAt(ctx, r.Addr.String(), r.Name) })
		}
	}
	queries.Wait()

	for i := range cluster.Nodes {
		if r := &cluster.Nodes[i]; isUnknown(r) {
			unknown = append(unknown, r.Name)
		}
	}
	return unknown
}

func isPlaintextRefusal(r report.Refusal) bool { return r.Reason == seal.DropUnauthenticated.String() }

// encryptionStepAt queries a node that has keys in plaintext. It returns unknownStep if the result says nothing.
func (s *source) encryptionStepAt(ctx context.Context, address, name string) uint8 {
	ctx, cancel := context.WithTimeout(ctx, plaintextQueryTimeout)
	defer cancel()
	client := inspect.Client{Dial: s.dialer.Dial, Layer: seal.ForOneQuery(new(seal.Keyring)), Wire: wirev2.New(s.cfg.Cluster)}
	a, err := client.Query(ctx, address, report.Question{Summary: true, Stranger: true})

	var refused *engine.RefusedError
	switch {
	case err == nil && a.Name == name:
		return sendsPlaintext
	case errors.As(err, &refused) && refused.Reason == seal.DropNoKeys.String(): // it has answered, but in encrypted form
		return acceptsPlaintext
	case errors.As(err, &refused) && refused.Reason == seal.DropUnauthenticated.String():
		return rejectsPlaintext
	}
	return unknownStep
}
