// Package member authenticates the members of a cluster. It implements the cluster key, certificates, tokens,
// invites and revocation. All signatures are Ed25519 from Go's standard library, over deterministic CBOR that is
// prefixed with a label for the signature's purpose.
//
// # Certificates
//
// A cluster is identified by an Ed25519 key, which an [Authority] holds. The key signs a [Certificate] for each peer
// ID, with a role and an expiry. A peer presents its certificate as an X.509 extension in libp2p's TLS certificate,
// and every handshake verifies it: on TCP in raygo's own security transport ([Protocol]), and on QUIC in a wrapper
// around libp2p's. A non-member gets no connection. It sees only what TLS shows to any dialler: the peer's ID, role
// and cluster.
//
// A certificate lasts 90 days. On a member that holds the cluster key, the [Keeper] renews the certificates of all
// connected members daily. An expired certificate can still be renewed for a while, so a machine that was switched
// off needs no new invite. QUIC fixes the TLS certificate of each transport, so a renewal replaces the inner
// transport, and keeps the socket and its connections.
//
// # Shared secrets
//
// [DeriveAuthority] derives the same cluster key on every machine that has the same secret. Each machine then signs
// its own certificate, so the secret is never transmitted and no machine has to start first.
//
// The peers of one user on one machine need no setup. They share the [LoopbackAuthority], a key that is generated on
// first use.
//
// # Tokens
//
// A [Token] is a secret signing key with a [Grant], in which the cluster key gives it a role, a user and an expiry.
// The token's holder signs its own provisional certificate. The holder could write any date into that, so a
// provisional certificate expires with the token.
//
// To stay longer, a machine needs proof that it joined in time: a member countersigns its certificate with the
// admission key. A countersigned certificate lasts 90 days longer than its token. The admission key is derived from
// the cluster key, and members with the role peer pass it on to each other. If no member has ever connected to a
// holder of the cluster key, nobody can countersign, and membership ends with the token.
//
// chain.go lists all signature chains, and docs/cluster/security.md explains what they protect.
//
// # Invites
//
// An [Invite] is one string with addresses, the cluster's public key and a secret signing key. The inviter keeps
// only the public half of that key. The new peer dials with [JoinProtocol], and presents a signature over its own
// peer ID in the handshake. It receives a certificate, and the connection closes. So every lasting connection is
// between members.
//
// Only the peer that created an invite accepts it, because two partitioned key holders could not prevent a second
// use. The use is written to disk before the answer is sent. The answer can be lost, so the same new peer may repeat
// its request until the invite expires.
//
// # Revocation
//
// The [DenyList] is signed and numbered. Members exchange it when they connect, and disconnect the peers that it
// lists. If two key holders revoke concurrently, members enforce both lists until a key holder merges them. The
// additional list is called a rival.
package member
