package place

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// Why says in a sentence why the ready tasks have no place.
func (cl *Class) Why() string { return cl.whyNoPlace() + cl.whoRefused() }

// WhyTask says in a sentence why one ready task has no place.
func (cl *Class) WhyTask(t *ready.Ticket) string {
	n := nodeOf(t)
	switch {
	case cl.AtLimit() || cl.Infeasible() != "":
	case t.Failures != nil && cl.hasPeer(func(p *peer) bool { return cl.withholdsRetry(t, p) }):
		return "it has failed at peer " + strings.Join(slices.Sorted(maps.Keys(t.Failures.At)), " and ") +
			", and its next attempt waits for capacity at a less tried or healthier peer"
	case !isPooled(t):
	case n.isPaused:
		return "it is paused until the tasks that read the earlier results have caught up"
	case n.arrival != nil:
		return "its inputs are on their way to peer " + n.site.peer.id
	case n.site != nil && n.reads:
		return "it waits for peer " + n.site.peer.id + ", which has the most of its inputs; " + whyNotMoved
	case n.site != nil:
		return "it waits for peer " + n.site.peer.id + ", where its result is needed; " + whyNotMoved
	}
	return cl.Why()
}

// IsPaused reports whether the class's next task is held back because its result would only pile up.
func (cl *Class) IsPaused() bool {
	t := cl.head()
	return t != nil && isPooled(t) && nodeOf(t).isPaused
}

const whyNotMoved = "an idle peer takes it over if moving costs less than waiting"

func (cl *Class) whyNoPlace() string {
	switch {
	case cl.AtLimit():
		return "its function is limited to " + msg.Many(cl.opts.MaxConcurrent, "call") + " at a time"
	case cl.confined != nil && len(cl.confined.Peers) == 0:
		return cl.confined.Why()
	case cl.Shared() && cl.asking != nil:
		return msg.Many(cl.asking.asked, "other peer") + " asked for resources, not all have answered"
	case cl.Shared():
		return cl.whoHasNoRoom()
	case !cl.atHome() && len(cl.drainingPeers()) > 0:
		return "only peers that drain could run it, and those take no new work"
	case cl.Refused():
		return "infeasible: " + cl.Infeasible()
	}
	return cl.home.Why(cl.Len())
}

// Infeasible is why no peer can run the class as the cluster stands, or "".
func (cl *Class) Infeasible() string {
	if !cl.Refused() || cl.Shared() {
		return ""
	}
	if cl.choseTooFew() {
		return "it needs more devices than it may take" + cl.devices().Remark()
	}
	return cmp.Or(cl.whyDistrusted(), cl.whyNoBuild(), cl.tooLarge(), cl.refused)
}

// whyDistrusted names a peer that could run the class if it were trusted, or returns "".
func (cl *Class) whyDistrusted() string {
	for _, p := range cl.pl.peerOrder {
		if p.distrusted && cl.couldRunAt(p) {
			return fmt.Sprintf("peer %s could run it, but has lost tasks or objects and gets no new tasks", p.id)
		}
	}
	return ""
}

// whyNoBuild names a peer that could run the class if the program were built for its platform. It
// is "" if there is none.
func (cl *Class) whyNoBuild() string {
	for _, p := range cl.pl.peerOrder {
		if s := &cl.opts.Strategy; s.Kind == model.StrategyAffinity && s.Peer != p.id && !s.Soft {
			continue
		}
		if !cl.pl.drains(p) && !p.runs(cl.builds) && cl.hasResources(p) {
			return msg.Lacks(p.id, p.platform, cl.builds)
		}
	}
	return ""
}

// tooLarge names the resources that tasks of the class ask for and of which no peer
// that they may run on has so much; "" if resources are not what is missing, or
// there is no other peer to compare with.
func (cl *Class) tooLarge() string {
	pl := cl.pl
	s := &cl.opts.Strategy
	if pl.self.fits(&cl.opts) || s.Kind == model.StrategyAffinity && !s.Soft {
		return ""
	}
	var among []*peer
	for _, p := range pl.peerOrder {
		if pl.takesTasks(p) && p.offers && meets(cl, p.labels) {
			among = append(among, p)
		}
	}
	if len(among) == 0 {
		return ""
	}
	if meets(cl, pl.self.labels) {
		among = append(among, &pl.self)
	}
	var why []string
	for _, n := range needs(&cl.opts) {
		var most model.Quantity
		for _, p := range among {
			most = max(most, p.totals[n.name])
		}
		if n.want > most {
			why = append(why, shortage(n.name, n.want, most))
		}
	}
	return "needs " + cmp.Or(strings.Join(why, "; needs "), "resources that no single peer has together")
}

// need is how much of one resource a task asks for.
type need struct {
	name string
	want model.Quantity
}

// needs lists what one task asks for, always in the same order.
func needs(o *model.Options) []need {
	all := []need{{model.CPU, o.CPU}, {model.GPU, o.GPU}, {model.Memory, model.Quantity(o.Memory)}}
	for _, name := range slices.Sorted(maps.Keys(o.Custom)) {
		all = append(all, need{name, o.Custom[name]})
	}
	return all
}

// whyUnfit says what a peer lacks for a task that does not fit it. It follows the word "which".
func (p *peer) whyUnfit(o *model.Options) string {
	for _, n := range needs(o) {
		if n.want > p.totals[n.name] {
			return "has less than the " + msg.AmountOf(n.name, n.want) + " that it needs"
		}
	}
	if !p.offers {
		return "offers no resources, and runs no tasks"
	}
	return "has no CPU, and an actor needs a peer with one unless it requests 0 CPUs"
}

// shortage says that a task wants more of a resource than the most that any peer has.
func shortage(name string, want, most model.Quantity) string {
	what := msg.AmountOf(name, want)
	switch {
	case most > 0:
		return what + ", and no peer has more than " + msg.Amount(name, most)
	case name == model.GPU && want <= model.Unit:
		return what + ", and no peer has one"
	}
	return what + ", and no peer has any"
}

// whoHasNoRoom counts the peers that could run a shared class's tasks, this one,
// which owns them, among them.
func (cl *Class) whoHasNoRoom() string {
	others := len(cl.feasible())
	all, who := others, "not counting this peer"
	if cl.atHome() {
		all, who = others+1, fmt.Sprintf("this one and %d more", others)
	}
	text := fmt.Sprintf("all peers are busy; %s could run it (%s), and it starts when one has free resources",
		msg.Many(all, "peer"), who)
	far := 0
	for _, p := range cl.feasible() {
		if p.rtt > cl.near().limit {
			far++
		}
	}
	if far > 0 {
		text += fmt.Sprintf("; %d of them have such high latency that waiting is probably faster", far)
	}
	return text + cl.devices().Remark()
}
