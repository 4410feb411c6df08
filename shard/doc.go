// Package shard spreads keys over the members of a cluster, and runs a function for each key on exactly one of them. A key is whatever
// needs a single owner: a queue, a tenant, a partition of the data.
//
//	group, err := shard.Join(node, lease.New(node), shard.Config{Zone: zone}) // on every voter, owner and router
//	if err != nil {
//		return err
//	}
//	defer group.Close()
//	return group.Run(ctx, queues, func(ctx context.Context, queue string, token int64) error {
//		return consume(ctx, queue, token) // returns when ctx ends
//	})
//
// Any node finds a key's owner and replicas with [Group.Placement]. [NewPlacement] is the same rule as a pure function, without voters.
//
// # Safety
//
// Under the assumptions of package lease, a key never runs on two members at once, and each call for a key has a higher fencing token
// than the one before. No setting affects that. When a key moves between members that are in contact with the voters, the new call starts
// after the old one has returned, however long that takes. A member that is cut off from the voters cancels its calls, and they have half
// a second to return. A paused process cannot do that, so send the token with every write, and have the storage system reject any token
// lower than the highest it has seen for that key. The repository's docs/shard-safety.md has the argument.
//
// # When keys move
//
// A member keeps its keys while it is down for less than [Config.Grace], and meanwhile they do not run. Its downtime adds up until it
// has been well for two minutes, and includes the time in which it fails its [nekton.Config.Check] or loses most packets. At Grace it is
// excluded until it has been well for two minutes, so a member that flaps loses its keys once. A fault that most members share is not
// counted, and neither is a planned stop. Changes that come within seconds of each other are applied together: when one member loses its
// keys, so do all others that are down, or some keys would wait for Grace twice.
//
// The package moves no data, and no key runs without a quorum of voters. The first keys of a new cluster start after [lease.MaxTerm].
package shard
