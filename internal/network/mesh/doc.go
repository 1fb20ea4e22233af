// Package mesh is a peer's network layer. It discovers other peers, maintains links to them, sends them queries and
// detects their failures. It assembles the packages host, link, member, swarm, gossip and dht. It knows nothing
// about jobs, and passes incoming messages to a [Handler].
//
// # Terms
//
//   - The core is the scheduler's state machine (package sched). Its presence table decides whether a peer is
//     unreachable, has left, or is declared dead.
//   - The grace period is how long the cluster waits for an unreachable peer.
//   - An advert is a peer's signed description of itself: its addresses, resources and labels.
//   - An incarnation is a number that identifies one run of a peer's process, and increases with each start.
//   - An idle link has closed its connection but still counts as up. The next message dials the peer again.
//   - A rumour is a broadcast that some peer is dead.
//   - A death notice is a declaration by a cloud provider or an operator that a peer is permanently gone.
//   - A bridge is a short-lived client through which a command or a program reaches a cluster.
//
// # Failure detection
//
// The mesh reports its observations to the presence table. It reads the table to list peers and to redial the
// unreachable ones (presence.go).
//
// Each peer monitors its linked peers independently (package gossip). It pings a peer that goes silent. It then
// suspects the peer and asks three others, which can delay the verdict if they still hear from it. A peer whose link
// broke has 1.5 s to reconnect. After that it is suspect, but still waited for. Goodbyes and death notices are also
// forwarded from peer to peer (notices.go).
//
// A killed process is detected sooner (probe.go). When a link breaks, the mesh dials the addresses at which it has
// seen that peer accept connections. If the connection is refused there, the peer is dead 0.5 s after the break. A
// refusal at any other address proves nothing, because it may come from a router or a relay. A paused peer refuses
// no connections. A firewall can refuse them too, so a detached job accepts only a goodbye as proof that a process
// has exited.
//
// # Large clusters
//
// In a large cluster most links are idle (neighbours.go), and idle links are not monitored. A peer learns of those
// peers' deaths from rumours, which it accepts unless they are refuted (rumours.go). A query to many peers travels
// along a tree of neighbours (survey.go), and a client dials back when it is needed (clients.go). No timer iterates
// over the idle links: the roster keeps an index for the timers (index.go). An overloaded peer slows down work that
// is not urgent (strain.go).
//
// # Roles
//
// The receiver authorizes each member by the role in the certificate from its handshake (roles.go). A peer runs
// tasks and holds objects. A client submits jobs and offers no resources. A reader takes no part in gossip, the DHT
// or transfers: it queries one peer, which queries the others.
//
// # Peers behind routers
//
// A member that cannot dial a peer relays through a member that is connected to both, and then attempts a direct
// connection (package host). The mesh decides which members may relay, and for which peers to seek a relay
// (relays.go). If a peer cannot dial another one back, it keeps their connection open, and the other peer advertises
// it as its relay. So idle links can be reopened behind routers too.
//
// # Dissemination
//
// Adverts, rumours, goodbyes and revocations are sent by pubsub, which may drop messages silently. So neighbours
// also compare their state, and fill the gaps. A death notice is forwarded only between connected peers, because
// only a handshake proves the sender's role. Loads change too often for pubsub, which delivers every message to
// every peer, so they are sent in gossip digests.
//
// # Limits to further scaling
//
//   - Aggregation. The answers to a query travel up the tree together, but only the querying peer sums them. It
//     receives some bytes from every peer, and for a list up to the row limit from each. raygo logs -f asks all
//     peers every two seconds whether the job has reached them.
//   - Full membership. Every peer verifies the advert of each new peer, and learns of each death. With 100,000 peers
//     of which 1 % are replaced each minute, 17 join and 17 leave each second. A peer would need a partial view of
//     the cluster, and would find the rest through the DHT.
//   - Stale loads. A digest carries 32 loads, so a peer's information about another gets older as the cluster grows.
//     Loads would have to be aggregated by rack or region.
//   - Relays. A path has at most one relay, and callers take the first that answers, regardless of its load.
//   - The registry is not sharded. Its leader has a connection to each peer that has names.
package mesh
