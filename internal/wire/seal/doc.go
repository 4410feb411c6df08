// Package seal wraps a node's messages for the network: it encrypts them, and on memberlist's wire protocol also adds labels, checksums and
// compression. Packages wirev1 and wirev2 encode the messages, and package transport carries the UDP packets and TCP connections.
//
//	                    outside ◀─────────────────────────────────▶ inside
//	memberlist UDP      label   encryption   checksum   compression   message
//	memberlist TCP      label   encryption              compression   message
//	nekton UDP                  encryption                            message
//	nekton TCP                  encryption of each frame              message
//
// Each layer is optional. [V1] is memberlist's format, byte for byte, and [V2] is nekton's. The first byte tells them apart, with or
// without encryption: see [WireOf] and [Sniff].
// # memberlist's layers
//
// A packet whose label is wrong, missing or unexpected is dropped. Such a TCP connection is closed without a response. Nekton sends version
// 1 of the encryption and accepts both versions. [Policy] corresponds to memberlist's GossipVerifyIncoming and GossipVerifyOutgoing. A
// checksum is always verified when present.
//
// If the layers of a TCP message cannot be removed, nekton responds with an err message. It then drains the connection before closing it,
// because closing a socket with unread data can discard the response.
//
// # Keys
//
// A [Keyring] holds AES keys, which are used with GCM. It may change while nodes run, so a cluster can rotate its keys, or move from
// plaintext to encryption, without losing a packet. The [Policy] is the stage of that migration.
//
// A nonce is a random 64-bit prefix, drawn by each Layer, and a 32-bit counter, which is not one of NIST's constructions. It repeats only
// if two Layers draw the same prefix: among 65,000 prefixes under one key, the probability is 2⁻³³. A virtual machine that resumes twice
// from one memory snapshot does repeat nonces, so restart its nodes or rotate the key. [ForOneQuery] and [V1] use 96 random bits instead.
// The replay window needs the counter, so [V2] cannot use Go's random-nonce GCM, which FIPS 140 approves.
//
// A host with a cluster key is fully trusted. One with a read-only key ([ReaderKey]) can only send diagnostic queries.
//
// # Replays
//
// A receiver rejects an encrypted packet or connection whose nonce it has already accepted. It cannot detect a replay of what its previous
// process or another node has received, or of a sender that it has forgotten (see maxSenders), and it does not check memberlist's packets.
// The membership protocol therefore has to tolerate replays: a newer update supersedes an older one, and only an ack to a pending ping
// shows that a member is alive.
//
// Gossip and messages name the process that they are for, and each frame is bound to the previous one of its connection. A query and the
// first frame of a push-pull name no process, so every other process answers a recording once. A challenge would prevent that, but clients
// of release 0.16 could not answer it. On memberlist's wire protocol, each message over TCP counts as a sender.
//
// # Hostile input
//
// Buffers grow as bytes arrive, whatever length the peer announces, and decompression stops at a limit. A packet that cannot be accepted is
// dropped with a reason, and such a connection ends with a [*RejectedError]. An observer still sees the addresses, sizes and timing of the
// traffic.
package seal
