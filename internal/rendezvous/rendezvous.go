// Package rendezvous has the score of rendezvous hashing, which nekton.Owners and package shard share.
package rendezvous

// Score equals member.Hash(name, keyHash), computed from the hash of the name. The highest score owns the key. All releases must agree
// on it.
func Score(nameHash, keyHash uint64) uint64 {
	x := nameHash + keyHash + 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}
