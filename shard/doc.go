// Package shard spreads keys over the members of a cluster, and runs a function for each key on one of them at a time. A key is
// whatever needs a single owner: a queue, a tenant, a partition of the data.
//
//	group, err := shard.Join(node, lease.New(node), shard.Config{})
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
// A member in Serve also loses its keys if it has several and they all keep failing, while those of another member work. That takes about
// 15 s for a member that has just got its keys, and otherwise 35 s, or its Grace.
//
// If the keys fail on most members, on which they have worked before, the failure counts as shared, because the others may not have
// noticed it yet. No member is excluded for it, and exclusions for failing keys that began in the last two minutes end. If the keys of
// another member go on working for two minutes, the failure is no longer shared, and the keys move 30 s later, or after Grace. They return
// to a broken member only when its exclusion ends.
//
// A member that has lost its keys through a fault is excluded until it has been well for two minutes, so one that flaps loses them once. A
// restart does not end an exclusion. A fault that most members share is not counted, and neither is a planned stop.
//
// Changes that come within seconds of each other are applied together: when one member loses its keys, so do all members in Serve that are
// down, or some keys would wait for Grace twice. A member in Run keeps its keys for its whole Grace, whatever happens to the others.
//
// The package moves no data, and no key runs without a quorum of voters. The first keys of a new cluster start after [lease.MaxTerm].
//
// [The manual]: https://github.com/nekton-go/nekton/blob/main/docs/internals/shard-safety.md
package shard
