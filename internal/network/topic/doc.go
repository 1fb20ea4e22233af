// Package topic broadcasts messages to the whole cluster, over go-libp2p-pubsub. A peer broadcasts its advert when
// that changes, and announces when it joins, leaves, drains, has a new deny list or, in a large cluster, has
// detected another peer's death.
//
// Pubsub suits only rare messages, because each costs every peer about 0.3 ms. It also drops messages silently when
// a queue is full or a peer is away, so nothing may depend on one. Neighbours also compare their adverts (package
// gossip) and deny lists directly.
//
// # Trust
//
// Each message is signed by its author. An advert or event is accepted only if it is about its author, except for a
// rumour of a death, which its subject can refute. A deny list has its own signature, which the receiver checks. A
// message is not passed on if it is malformed, too large, for another cluster, about another peer, replayed or over
// the rate limit.
//
// # Wire
//
// The topics are /raygo/CLUSTER/adverts/1 and /raygo/CLUSTER/events/1. A message is the byte of the version and a
// post (post.go) in CBOR with integer keys. Keys and kinds of events are only ever added; an event of a kind that a
// peer does not know is passed on.
//
// History:
//
//	1  the first
package topic
