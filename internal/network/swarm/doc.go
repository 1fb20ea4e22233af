// Package swarm transfers large objects and programs between peers. It fetches blocks from all holders at once, and
// serves them to other peers.
//
// # Fetching
//
// A flight is one fetch in progress, shared by all callers that want the same object. A holder is a peer that has
// all or part of the object. A session is the set of streams to one holder, shared by all flights. An object's maker
// is the peer that produced it, and its manifest lists the digests of its blocks.
//
// A flight takes blocks from several holders at once, checks each against the manifest, and writes it into a [Sink].
// The object becomes visible when all blocks are there. Verified blocks are kept if their holder goes away. A peer
// that is still fetching serves the blocks it has, and a holder that has just sent a block of a large object refers
// other peers to the receiver. So a broadcast spreads from peer to peer.
//
// # Trust
//
// A manifest is verified against the object's content ID (CID). If an object is so new that its CID is not known,
// only the maker's manifest is accepted, and the fetch reports the CID. A peer that sends a bad block is not asked
// for that object again. If it does so for several objects, it is banned for a while.
//
// # Direct fetches
//
// A digest from the peer that also sends the bytes proves nothing, so a direct fetch asks only the maker, and
// neither side hashes. An object of one block takes one request. Requests and answers of many flights are batched
// into few writes. A large transfer opens further streams, called lanes.
//
// If the maker names many other receivers, or is slow, the fetch also uses other peers: it asks for the maker's
// digests, and verifies the other peers' blocks against them. Its blocks are smaller than those of a CID, so that
// they are passed on sooner. Each answer of the maker carries a version of the object, called its edition, so that
// the results of two attempts of one task are never mixed.
//
// # Uploads
//
// The maker of a program sends each block once, compressed if the link is slow, and serves two receivers at a time.
// It redirects all other requests to those receivers. The maker sends a block again if its first receiver is much
// slower than others, or does not pass it on. A peer that cannot reach the receivers gets all blocks from the maker.
// While the maker answers, a peer dials only the peers that it is referred to, and two others at random.
//
// # Sites
//
// A site is a group of peers with low latency between them. Only one peer of a site fetches an object from another
// site, and its neighbours take the blocks from it (sites.go).
//
// # Bounds
//
// Outstanding bytes are limited per holder and in total, and urgent fetches get them first. A holder sends only what
// was requested, so a slow reader slows it down. A server limits each peer's streams, requests and blocks. It
// answers Busy above the limits, and cuts off a peer that keeps asking.
//
// # Buffering
//
// A block passes through a buffer at each end, and stays in the CPU's cache meanwhile. So bad bytes never reach the
// object, two holders can safely send the same block, and a slow reader pins nothing.
//
// # Wire format
//
// A frame is a header of 12 bytes and a body; numbers are big endian.
//
//	0  u32 length of the body
//	4  u8  version (1)
//	5  u8  type
//	6  u8  grain: 0, or in a direct fetch the binary logarithm of the blocks' size (16 to 20)
//	7  u8  priority of a request, 0 in answers
//	8  u32 number of the request, chosen by the requester; answers repeat it
//
//	key      u8 kind (1 object, 2 CID), u8 length, bytes
//	ranges   u16 how many, then u32 first block, u32 blocks each
//
//	 1 GetManifest  key
//	 2 GetBlocks    u8 flags (1: here, whoever else has them; 2: upload; 4: overdue), key, ranges
//	 3 Have         key: what is here now and, as long as it grows, what is added
//	 4 Cancel       nothing; the request of this number ends
//	16 Manifest     u64 size, 32 bytes of SHA-256 for each block
//	17 Block        u32 block, its bytes
//	18 Has          u8 flags (1: all), u32 first block of the map (a multiple of
//	                8), u16 length of the map, the map (bit 0 first), u8 how many
//	                peers, u8 length and name each: who else asked lately
//	19 NotFound     refusal: the object is not here, or no longer
//	20 Busy         refusal: ask again later
//	21 Missing      refusal: these blocks are not here yet
//	22 Elsewhere    refusal: these blocks went to the peer just now
//	23 Compressed   as Block, with the bytes in Zstandard; only in an upload
//
//	refusal  ranges (none: the whole request), u8 length of a peer's name, the name
//
// The blocks of a request are answered in its order, each by Block or in a refusal. Requests of one stream are
// answered by priority and in order.
//
// A Manifest or a Block repeats the grain of its request. Unless that is 0, its body begins with a u64 edition,
// which is 0 from a peer that is still fetching, and a Manifest may come out of order.
//
// This is version 1.
package swarm
