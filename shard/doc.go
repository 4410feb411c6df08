// Package shard spreads keys over the members of a cluster, and runs a function for each key on one of them at a time. A key is
// whatever needs a single owner: a queue, a tenant, a partition of the data.
//
//	group, err := shard.Join(node, lease.New(node), shard.Config{Name: "queues"})
//	if err != nil {
//		return err
//	}
//	defer group.Close()
//	if err := group.SetKeys(queues); err != nil { // and again whenever they change
//		return err
//	}
//	return group.Serve(ctx, func(ctx context.Context, queue string, token int64) error {
//		return consume(ctx, queue, token) // returns when ctx ends
//	})
//
// [Group.Serve] retries a key that fails, and hands its keys over when ctx ends. [Group.Do] runs a request under a key's ownership.
// [Group.Run] is for members that keep their keys through a restart. Every voter calls [Join] too, or [Vote], as nekton agent does.
//
// Any node sends a request to a key's owner with [Group.Route], and finds the owner and replicas with [Group.Placement]. [NewPlacement] is
// the same rule as a pure function, without voters.
//
// [The lifecycle example] shows how a program with shards and a leader starts and stops.
//
// # Safety
//
// Under the assumptions of package lease, a key never runs on two members at once, and each owner of a key has a higher fencing token
// than the one before. No setting affects that. When a key moves between members that are in contact with the voters, the new call starts
// after the old one has returned, however long that takes. A member that is cut off from the voters cancels its calls, and they have half
// a second to return. A paused process cannot do that, and a call that is already flushing after [ErrMoved] is not told. Only the token
// protects against their writes. So store it before the first read, send it with every write, and have the storage system reject any token
// lower than the highest it has seen for that key. [The manual] has the argument.
//
// # When keys move
//
// When a member joins or drains, keys move after about 5 s. If further members follow, the voters wait for them, for at most 15 s in all.
// A new member that has never passed its [nekton.Config.Check] gets no keys while any other member is healthy. [Group.Serve] describes the
// handover at a shutdown.
//
// By default, a member in Serve loses its keys as soon as it is down. Otherwise it keeps them while it is down for less than
// [Config.Grace], and meanwhile they do not run. Its downtime adds up until it has been well for two minutes, and includes the time in
// which it fails its Check or loses most packets; without a Grace, 30 s of those are allowed. Packet loss counts once it has lasted for
// 15 s.
//
// A member in Serve also loses its keys if they all keep failing, while those of another member work. After any such fault, a member is
// excluded until it has been well for two minutes, so one that flaps loses its keys once. The manual has the rules for [rare cases].
//
// The package moves no data, and no key runs without a quorum of voters. The first keys of a new cluster start after [lease.MaxTerm].
//
// [The lifecycle example]: https://github.com/nekton-go/nekton/blob/main/examples/lifecycle/main.go
// [The manual]: https://github.com/nekton-go/nekton/blob/main/docs/internals/shard-safety.md
// [rare cases]: https://github.com/nekton-go/nekton/blob/main/docs/internals/shard-safety.md#rare-cases
package shard
