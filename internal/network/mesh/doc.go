// Package mesh owns a peer's dealings with other peers: finding them, keeping links to them, asking them questions, and
// noticing who is gone. It assembles internal/network/host, internal/network/link, internal/network/member, gossip, dht
// and internal/network/swarm. It knows nothing of jobs: what arrives goes to a [Handler].
//
// # Terms
//
// The core is the scheduler's state machine (package sched), and its table is its record of which peers are present. An
// advert is a peer's signed description of itself: its addresses, resources and labels. An incarnation is a number that
// identifies one run of a peer's process, and rises with each start. A link is idle when it has closed its connection
// but still counts as up; the next message wakes it by a dial. A rumour is a broadcast that some peer is dead. A death
// notice is the declaration of a cloud provider or a person that a peer is gone for good. A bridge is a short-lived
// client through which a command or a program reaches a cluster. The grace period is how long the cluster waits for an
// unreachable peer.
//
// # Evidence of who is gone
//
// The core's table decides who is unreachable, has left or is declared dead. The mesh supplies the evidence,
// and reads the table to list peers and to dial the unreachable ones (presence.go).
//
// Each peer judges the peers it has links to, by itself (package gossip). After a silence it pings.
// Then it suspects the peer and asks three others, who can delay the verdict if they still hear it.
// A peer whose link broke has 1.5 s to come back. After that it is suspect, and still waited for.
// Goodbyes, and the death notices of providers and people, also travel from peer to peer (notices.go).
//
// A killed process is found sooner (probe.go). When a link breaks, the mesh dials the addresses at
// which it has seen that peer accept connections. If the machine refuses there, the peer is dead
// 0.5 s after the break. A refusal anywhere else proves nothing: it may come from a router or a
// relay. A paused peer refuses nothing. A firewall can refuse too, so a detached job takes only a
// goodbye as proof that a process has ended.
//
// In a large cluster most links are idle (neighbours.go), and nobody watches those. Their peers' deaths
// arrive as rumours, which are believed unless they are refuted (rumours.go). A question to many of them
// travels along a tree of neighbours (survey.go), and a client calls back when it is wanted (clients.go).
// No timer walks the idle links: the roster keeps an index of what timers ask (index.go).
// An overloaded peer slows what can wait (strain.go).
//
// # Roles
//
// The receiver decides what a member may do, from the certificate of its handshake (roles.go). A
// peer runs tasks and holds objects. A client has jobs and offers nothing. A reader has no part in
// gossip, the DHT or transfers: it asks one peer, which asks the others.
//
// # Peers behind routers
//
// A member that cannot dial a peer goes through one that is connected to both, and then tries for a direct connection
// (internal/network/host). The mesh says who may relay and whom it is worth seeking (relays.go). A peer that cannot
// dial back another keeps their connection open, and the other advertises it as its relay. So idle links can wake
// too.
//
// # How news spreads
//
// Adverts, rumours, goodbyes and revocations go by pubsub, which drops messages in silence. So
// neighbours also compare what they know, and repair the gaps. A death notice goes from each peer to the
// connected ones, because only a handshake proves a role. Loads change too often for pubsub, where
// every message reaches every peer, and travel in digests.
//
// # What binds next
//
//   - Sums on the way. The answers to a question travel together, but only the peer that was asked
//     adds them up. It gets some bytes of every peer, and up to a list's limit of rows from each.
//     raygo logs -f asks all peers every two seconds whether the job has reached them.
//   - Partial views. Every peer checks the advert of each newcomer, and hears of each death. With
//     100,000 peers of which 1 % are replaced each minute, 17 come and 17 go each second. A peer would
//     have to know only a part of the cluster, and find the rest through the DHT.
//   - Fresher loads. A digest carries 32 loads, so what a peer knows of another ages as the cluster
//     grows. Groups of peers, such as racks or regions, would have to be summed up.
//   - Relays. A path has one relay at most, and callers take the first that answers, whatever it carries already.
//   - A directory in parts. Its one leader has a connection to each peer with names.
package mesh
