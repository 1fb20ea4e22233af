package place

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

const (
	// pauseFirst is how long a peer that has refused a task gets none of its class.
	pauseFirst = 2 * time.Second
	// pauseMost bounds that pause, which doubles with each further refusal.
	pauseMost = 30 * time.Second
	// reasonsMost bounds the different reasons that one message names.
	reasonsMost = 5
)

// refusal is the last time that a peer could not set up a task of a class.
type refusal struct {
	// reason and noWorker are those of the last Refusal, and at is its time.
	reason   string
	noWorker bool
	at       time.Time

	// pause is how long the peer is left out, which doubles with each refusal after a pause. paused
	// is true until that time has run out.
	pause  time.Duration
	paused bool

	// avoided is true while paused, unless that would leave the class no peer at all.
	avoided bool
}

// Refusal is a peer's report that it lacks something which a task needs, and which others may have.
type Refusal struct {
	Peer   string // may be this one
	Reason string

	// NoWorker says that no task of the class can run there. Otherwise a worker missed something, which
	// other tasks of the class may not need.
	NoWorker bool

	// firstPause takes the place of pauseFirst, unless it is 0.
	firstPause time.Duration
}

// Refuse keeps tasks of the class away from a peer for a while. It reports whether any peer that could
// run the task has yet to refuse.
func (cl *Class) Refuse(t *ready.Ticket, why Refusal) (elsewhere bool) {
	p := cl.pl.peerOrSelf(why.Peer)
	if p == nil {
		return true
	}
	cl.separate()
	r := cl.refusals[p]
	if r == nil {
		if cl.refusals == nil {
			cl.refusals = map[*peer]*refusal{}
		}
		r = &refusal{}
		cl.refusals[p] = r
	}
	r.reason, r.noWorker = why.Reason, why.NoWorker
	r.at = cl.pl.step.Now
	if !r.paused { // else it is one of several tasks that the peer was given together
		r.paused, r.pause = true, backoff.Next(r.pause, cmp.Or(why.firstPause, pauseFirst), pauseMost)
		cl.endPauseLater(p, r)
	}
	if to := cl.targets[p]; to != nil && to.offered+to.wanting > 0 {
		to.giveBack()
	}

	// What a peer said while this task waited counts even after its pause. Otherwise peers that are
	// slow to refuse would take turns for ever. A task fails for want of a worker only if no peer has one.
	elsewhere = cl.avoid(func(r *refusal) bool {
		return (r.paused || r.at.UnixNano() >= t.Since) && (r.noWorker || !why.NoWorker)
	})
	elsewhere = elsewhere || cl.awaitsReturn()
	if !elsewhere {
		r.pause = 0 // the fault is probably the program's, and the peer no worse than others
	}
	cl.chooseAvoided()
	return elsewhere
}

func (pl *Placer) peerOrSelf(id string) *peer {
	if id == pl.cfg.Self {
		return &pl.self
	}
	return pl.peers[id]
}

// endPauseLater sets the timer that ends a peer's pause.
func (cl *Class) endPauseLater(p *peer, r *refusal) {
	stands := func() bool { return !cl.closed && cl.refusals[p] == r }
	cl.pl.step.AfterIf(r.pause, stands, func() {
		r.paused = false
		cl.chooseAvoided()
	})
}

// avoids reports whether a peer, which may be this one, is left out because it has refused.
func (cl *Class) avoids(p *peer) bool {
	r := cl.refusals[p]
	return r != nil && r.avoided
}

// wasRefusedWithin reports whether a peer has refused a task of the class so lately.
func (cl *Class) wasRefusedWithin(d time.Duration) bool {
	for _, r := range cl.refusals {
		if cl.pl.step.Now.Sub(r.at) < d {
			return true
		}
	}
	return false
}

// reviewRefusals is called when peers have come, gone or changed.
func (cl *Class) reviewRefusals() {
	if len(cl.refusals) == 0 {
		return
	}
	pl := cl.pl
	maps.DeleteFunc(cl.refusals, func(p *peer, _ *refusal) bool { return pl.peerOrSelf(p.id) != p })
	cl.chooseAvoided()
}

// awaitHealthy notes that a peer has lost its link. If it had not refused the class, its tasks wait for it
// rather than fail at the others.
func (cl *Class) awaitHealthy(p *peer) {
	cl.unreachable = slices.DeleteFunc(cl.unreachable, func(id string) bool { return id == p.id || !cl.pl.awaits(id) })
	if cl.mayYetRun(p) {
		cl.unreachable = append(cl.unreachable, p.id)
	}
}

// mayYetRun reports whether a peer that is out of reach could run the class once it is back.
func (cl *Class) mayYetRun(p *peer) bool { return cl.refusals[p] == nil && cl.couldRunAt(p) }

// couldRunAt reports whether the class's options allow a peer, whatever state that is in.
func (cl *Class) couldRunAt(p *peer) bool {
	selected := meets(cl, p.labels) || slices.ContainsFunc(cl.others, func(selector string) bool {
		ok, err := msg.Match(selector, p.labels)
		return ok && err == nil
	})
	allowed := (cl.pinnedTo() == "" || cl.pinnedTo() == p.id) &&
		(cl.confined == nil || slices.Contains(cl.confined.Peers, p.id))
	return selected && allowed && p.runs(cl.builds) && p.fits(&cl.opts)
}

// awaitsReturn reports whether a peer that had not refused is unreachable or rumoured dead, and may come back.
func (cl *Class) awaitsReturn() bool {
	isDoubted := func(p *peer) bool { return p.rumouredDead && cl.mayYetRun(p) }
	return slices.ContainsFunc(cl.unreachable, cl.pl.awaits) || slices.ContainsFunc(cl.pl.peerOrder, isDoubted)
}

// chooseAvoided avoids the peers whose pause has not run out. If that would leave none, it avoids only
// those without a worker, or else nobody. Each task then goes to a peer that runs it or tells it why not.
func (cl *Class) chooseAvoided() {
	if cl.avoid(func(r *refusal) bool { return r.paused }) || cl.awaitsReturn() {
		return
	}
	if cl.avoid(func(r *refusal) bool { return r.paused && r.noWorker }) {
		return
	}
	cl.avoid(func(*refusal) bool { return false })
}

// avoid leaves out exactly the peers with such refusals, and reports whether any peer is left.
func (cl *Class) avoid(which func(*refusal) bool) bool {
	for _, p := range cl.refusers() {
		cl.refusals[p].avoided = which(cl.refusals[p])
	}
	cl.peersTopology, cl.selectorTopology, cl.nearby.at = 0, 0, 0
	cl.refused, cl.never = cl.homeRefuses()
	cl.placesChanged()
	return cl.atHome() || len(cl.feasible()) > 0
}

// refusers are the peers that have a refusal, by ID.
func (cl *Class) refusers() []*peer { return slices.SortedFunc(maps.Keys(cl.refusals), byID) }

// succeededAt forgets a peer's refusal, if its pause is over.
func (cl *Class) succeededAt(id string) {
	if len(cl.refusals) == 0 {
		return
	}
	p := cl.pl.peerOrSelf(id)
	if r := cl.refusals[p]; r != nil && !r.paused {
		delete(cl.refusals, p)
	}
}

// GiveUp fails the ready tasks, and has every peer tried afresh for later ones.
func (cl *Class) GiveUp(why *model.Failure) {
	cl.avoid(func(*refusal) bool { return false })
	cl.refusals = nil
	cl.failAll(why)
}

// Refusals says which peers have refused and why, and how many they are.
func (cl *Class) Refusals() (text string, peers int) {
	var reasons []string
	who := map[string][]string{}
	for _, p := range cl.refusers() {
		reason := cl.refusals[p].reason
		if who[reason] == nil {
			reasons = append(reasons, reason)
		}
		who[reason] = append(who[reason], p.id)
	}
	var parts []string
	for _, reason := range reasons[:min(len(reasons), reasonsMost)] {
		names := "peer " + who[reason][0]
		if more := len(who[reason]) - 1; more > 0 {
			names += fmt.Sprintf(" and %d more", more)
		}
		parts = append(parts, names+": "+reason)
	}
	if more := len(reasons) - reasonsMost; more > 0 {
		parts = append(parts, "and "+msg.Many(more, "other reason"))
	}
	return strings.Join(parts, "; "), len(cl.refusals)
}

// WhoRefused is where the refusals begin in the sentence of Why. They may quote the job's errors.
const WhoRefused = "; unhealthy, and tried again later: "

// whoRefused continues the sentence of Why; "" if no peer has refused.
func (cl *Class) whoRefused() string {
	text, peers := cl.Refusals()
	if peers == 0 {
		return ""
	}
	return WhoRefused + text
}
