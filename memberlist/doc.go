// Package memberlist implements the API of hashicorp/memberlist on top of nekton. An application switches to it with
// one directive in its go.mod, and no code changes:
//
//	replace github.com/hashicorp/memberlist => github.com/nekton-go/nekton/memberlist/replace v0.1.0
//
// Nodes use memberlist's wire protocol, so a running cluster can be migrated, or rolled back, one node at a time.
// docs/memberlist.md lists the supported versions of serf, the improvements and the differences. New applications
// should use package nekton.
//
// # Delegates
//
// A single goroutine delivers membership events, name conflicts, ping results and user messages to the delegates, in
// order and with no lock held. User messages have the lowest priority. A slow delegate does not delay the protocol. If
// too many user messages are queued, new ones are dropped and a warning is logged.
package memberlist
