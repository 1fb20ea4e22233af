package registry

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

const (
	// maxRequests bounds one peer's requests without an answer. Further ones fail.
	maxRequests = 1 << 12
	// reportPart bounds the names in one message of a report.
	reportPart = 512
)

// client is the part of every peer that asks the leader.
type client struct {
	// following is the leadership to which this peer sends its requests. It is zero if no leader is
	// in reach.
	following leadership

	// requests has this peer's requests until they are answered. Each new leader is sent them all.
	requests map[uint64]*request

	// unreported has names that came into use while there was no leader. It holds no more than a registry does.
	unreported map[msg.Key]msg.ReportedName
}

// leadership is one unbroken time in which a leader serves this peer. A leader remembers nothing
// from one to the next, so a change of any field means that all must be sent again.
type leadership struct {
	// peer is the leader. It is empty if none is in reach.
	peer string

	// number is the one that the leader has given to its present time in the lead. link is the link
	// to it, or nil if this peer leads. A new link is a new leadership, since messages may have
	// been lost.
	number uint64
	link   *link
}

// request is a request of this peer that has no answer yet.
type request struct {
	msg.RegistryRequest

	// waits says why the request has no answer yet, as the leader has explained it.
	waits string
}

// ask sends a request of this peer to the leader, and keeps it until it is answered. An invalid
// request, or one too many, fails at once.
func (d *Registry) ask(r msg.RegistryRequest) {
	failure := validate(&r)
	if len(d.requests) >= maxRequests {
		failure = model.Fail(model.CodeQueueFull,
			"%d requests of this peer wait for the name registry, which is the limit", maxRequests)
	}
	if failure != nil {
		d.step.Emit(&msg.RegistryAnswer{ID: r.ID, Failure: failure})
		return
	}
	d.requests[r.ID] = &request{RegistryRequest: r}
	d.send(d.following.peer, &msg.Registry{Request: &r})
}

// answered takes the leader's answer to a request. One that only says what the request waits for
// leaves it open.
func (d *Registry) answered(a *msg.RegistryAnswer) {
	switch r := d.requests[a.ID]; {
	case r == nil:
	case a.Waits != "":
		r.waits = a.Waits
	default:
		delete(d.requests, a.ID)
		d.step.Emit(a)
	}
}

// Waits says what a request is waiting for.
func (d *Registry) Waits(id uint64) string {
	switch r := d.requests[id]; {
	case d.following.peer == "":
		return d.obstacle()
	case r != nil && r.waits != "":
		return r.waits
	}
	return "the name registry's leader, peer " + d.following.peer + ", has not answered; see 'raygo status'"
}

// report tells the leader of names that are in use here, in parts. While there is no leader, the
// names are kept in unreported.
func (d *Registry) report(r *msg.NameReport) {
	if d.following.peer == "" {
		for _, name := range r.Names {
			switch {
			case name.Ended && d.unreported[name.Key].Holder == name.Holder:
				delete(d.unreported, name.Key)
			case !name.Ended && len(d.unreported) < maxNames:
				d.unreported[name.Key] = name
			}
		}
		return
	}
	for part := range slices.Chunk(r.Names, reportPart) {
		d.send(d.following.peer, &msg.Registry{Report: &msg.NameReport{Names: part}})
	}
	for part := range slices.Chunk(r.Logs, reportPart) {
		d.send(d.following.peer, &msg.Registry{Report: &msg.NameReport{Logs: part}})
	}
	if r.Whole {
		d.send(d.following.peer, &msg.Registry{Report: &msg.NameReport{Whole: true}})
	}
}

// leaderInReach returns the leadership of the peer that serves in the term of this peer's charter, if there is one
// and no rival.
func (d *Registry) leaderInReach() leadership {
	if len(d.rivals()) > 0 {
		return leadership{}
	}
	if d.leader != nil {
		return leadership{peer: d.self, number: d.leader.leadership}
	}
	if len(d.serving) == 0 {
		return leadership{}
	}
	peer := slices.Sorted(maps.Keys(d.serving))[0] // A term has one leader, unless a peer lies.
	return leadership{peer, d.serving[peer], d.links[peer]}
}

// follow turns to a new leader, if there is one, and sends it this peer's names and open requests.
func (d *Registry) follow() {
	next := d.leaderInReach()
	if next == d.following {
		return
	}
	d.following = next
	if next.peer == "" {
		return
	}
	var late msg.NameReport
	for _, k := range sortedKeys(d.unreported) {
		late.Names = append(late.Names, d.unreported[k])
	}
	clear(d.unreported)
	d.report(&late)
	d.step.Emit(&msg.ReportNames{})
	for _, id := range slices.Sorted(maps.Keys(d.requests)) {
		r := d.requests[id]
		r.waits = ""
		d.send(next.peer, &msg.Registry{Request: &r.RegistryRequest})
	}
}
