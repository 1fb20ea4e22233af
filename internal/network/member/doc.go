// Package member owns who may be in a cluster: the cluster's key, certificates, tokens, invites
// and revocations.
//
// # Certificates
//
// A cluster is an Ed25519 key, held by an [Authority]. It signs a [Certificate] for each peer ID,
// with a role and an expiry. A peer carries that as an X.509 extension in libp2p's TLS certificate,
// and every handshake checks it: on TCP in our own security transport ([Protocol]), on QUIC in a
// wrapper around libp2p's. A stranger gets no connection. It sees only what TLS shows to anyone who
// dials: the peer's ID, role and cluster.
//
// A certificate lasts 90 days. The [Keeper] of a member that holds the key renews those of all that
// are connected, daily. One that has expired can still be renewed for a while, so a machine that was
// off needs no new invite. QUIC fixes its TLS certificate for each transport, so a renewal replaces
// the inner transport and keeps the socket with its connections.
//
// # A shared secret
//
// [DeriveAuthority] makes the same key on every machine that has one secret. Each then admits itself, as any holder
// of the key does, so the secret never travels and no machine has to be the first.
//
// # Tokens
//
// A [Token] is a secret signing key, with a [Grant] in which the cluster's key gives it a role, a user and an expiry.
// Its holder signs its own certificate, which is called provisional and ends with the token. A member then countersigns
// that with the admission key, and so it outlasts the token. chain.go has all chains, and docs/cluster/security.md says
// what they protect.
//
// # Invites
//
// An [Invite] is one string with addresses, the cluster's public key and a secret signing key. The
// inviter keeps only the public half. The newcomer dials with [JoinProtocol] and shows a signature
// over its own peer ID in the handshake. It gets a certificate, and the connection closes. So every
// lasting connection is between members.
//
// Only the peer that made an invite accepts it: two key holders that cannot reach each other could
// not keep it from working twice. The use is on disk before the answer is sent. The same newcomer
// may ask again until the invite expires, because the answer can be lost.
//
// # Revocation
//
// The [DenyList] is signed and numbered. Members exchange it when they connect, and disconnect the
// peers on it. If two key holders revoke at once, members obey both lists until a key holder merges them. A list that
// counts besides the one in force is called a rival.
//
// # One machine
//
// The peers of one user on one machine need no setup. They share the [LoopbackAuthority], a key
// made on first use.
//
// # The admission key
//
// The admission key lets a machine stay after its token has expired. A token's holder could write any
// date into a provisional certificate, so that ends with the token, and only a member's
// countersignature proves that the machine came in time. The admission key is derived from the
// cluster's key, and members of role peer pass it on to each other. Where no member has ever met the
// cluster's key, nobody can countersign, and membership ends with the token. A countersigned
// certificate lasts 90 days longer than its token.
//
// All signatures are Ed25519 from Go's standard library, over deterministic CBOR behind a label of
// their purpose.
package member
