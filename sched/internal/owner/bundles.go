package owner

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/gang"
	"github.com/raygo/raygo/sched/internal/job"
	"github.com/raygo/raygo/sched/internal/place"
)

// Confiner is a Dispatcher that can be limited to some peers, as the classes of a placement group are.
type Confiner interface{ Confine(c *place.Confinement) }

// groupChanged has a group's missing bundles placed, and its tasks sent to where the others are.
func (o *Owner) groupChanged(g *job.PlacementGroup) {
	for _, state := range g.Classes() {
		if cl, ok := state.Soft.(*Class); ok {
			cl.confine()
		}
	}
	switch {
	case g.Foreign() && g.Removed == "":
		o.g.step.Emit(&msg.WatchGroup{Job: o.State.ID, Group: g.ID})
	case g.Removed != "" || g.Whole():
		o.Gangs.Forget(g.ID)
	default:
		o.Gangs.Want(g.ID, g.Options(), g.Devices(), g.At, g.Placed)
	}
}

// SeeGroup takes news of another job's placement group.
func (o *Owner) SeeGroup(e *msg.GroupSeen) {
	switch g := o.State.Group(e.Group); {
	case g == nil || !g.Foreign() || g.Removed != "":
	case len(e.Bundles) == 0:
		o.Apply(&job.RemoveGroup{ID: e.Group, Why: "no job of this user has it"})
	case !slices.Equal(e.At, g.At):
		o.Apply(&job.SeeGroup{ID: e.Group, Bundles: e.Bundles, At: e.At})
	}
}

// confine limits a class of a placement group to the peers of the bundles that it may run in.
func (cl *Class) confine() {
	o, opts := cl.o, &cl.state.Options
	dispatcher, ok := cl.dispatcher.(Confiner)
	if opts.Group == nil || !ok {
		return
	}
	id := opts.Group.ID
	c := &place.Confinement{Never: o.State.GroupGone(id), Why: func() string {
		why, _ := o.Gangs.Why(id)
		if id.Job() != o.State.ID {
			why = "the group belongs to another job; raygo explain shows why it lacks bundles"
		}
		return fmt.Sprintf("it waits for its placement group %s: %s", id, why)
	}}
	if g := o.State.Group(id); c.Never == nil && len(g.Bundles()) > 0 {
		c.Never = model.Fail(model.CodeUnschedulable, "it fits no bundle of placement group %s that it may run in", id)
		for i, peer := range g.At {
			if opts.Group.Allows(i) && g.Bundles()[i].Holds(opts) {
				c.Never, c.Peers = nil, append(c.Peers, peer)
			}
		}
		if opts.Actor != nil && opts.Group.Bundle == model.AnyBundle {
			c.First = plainestPeers(g, opts)
		}
	}
	slices.Sort(c.Peers)
	c.Peers = slices.DeleteFunc(slices.Compact(c.Peers), func(peer string) bool { return peer == "" })
	dispatcher.Confine(c)
}

// plainestPeers are those where an actor can only get a bundle with the fewest kinds of resources; none if that
// is so at all peers. In a bundle with more, such as a GPU, it might keep out for good the one that needs them.
func plainestPeers(g *job.PlacementGroup, opts *model.Options) (plainest []string) {
	kinds := map[string]int{}
	for i, peer := range g.At {
		if b := &g.Bundles()[i]; peer != "" && b.Holds(opts) {
			kinds[peer] = max(kinds[peer], len(b.Amounts()))
		}
	}
	fewest := math.MaxInt
	for _, n := range kinds {
		fewest = min(fewest, n)
	}
	for _, peer := range slices.Sorted(maps.Keys(kinds)) {
		if kinds[peer] == fewest {
			plainest = append(plainest, peer)
		}
	}
	if len(plainest) == len(kinds) {
		return nil
	}
	return plainest
}

// compareBundles compares the reservations that a peer reports with the job's state. The peer is told to
// release those that nothing needs, and bundles that it lacks are recorded as lost.
func (o *Owner) compareBundles(peer string, held []msg.Holding) {
	has, should := map[msg.Holding]bool{}, map[msg.Holding]bool{}
	for _, h := range held {
		has[h] = true
	}
	var lost []msg.Holding
	for _, g := range o.State.Groups() {
		for i, at := range g.At {
			if h := g.Holding(i); at == peer && !should[h] {
				should[h] = true
				if !has[h] {
					lost = append(lost, h)
				}
			}
		}
	}
	for _, h := range held {
		if !should[h] && !o.Gangs.Tries(h) {
			gangHost{o}.Send(peer, new(msg.Unreserve(h)))
		}
	}
	for _, h := range lost {
		o.Apply(&job.LoseBundles{Holding: h, Peer: peer})
	}
}

// gangHost is the owner as package gang sees it.
type gangHost struct{ o *Owner }

func (h gangHost) Machines() []gang.Machine {
	machines := h.o.g.placer.Machines(h.o.State.Builds, h.o.State.Term > 1)
	if h.o.drain.exemptsBundles {
		return append(machines, h.o.g.placer.DrainingMachines(h.o.State.Builds)...)
	}
	return machines
}

// Prospect implements gang.Host.
func (h gangHost) Prospect(peer string) gang.Prospect { return h.o.g.placer.Prospect(peer) }

// Send takes a message about bundles to a peer's executor. That of this machine is called directly.
func (h gangHost) Send(peer string, message msg.Message) {
	o, g := h.o, h.o.g
	if peer != g.cfg.Self {
		if _, ok := message.(*msg.Reserve); ok && g.peers[peer] != nil {
			g.host.Open(o.State.ID, peer)
		}
		g.send(peer, message)
		return
	}
	switch m := message.(type) {
	case *msg.Survey:
		o.Gangs.Capacity(peer, g.exec.Survey(m))
	case *msg.Reserve:
		o.here.Reserve(m)
	case *msg.Unreserve:
		o.here.Unreserve(msg.Holding(*m))
	}
}

// Placed records in the job's state that bundles are reserved. It gives back those that the state
// has not taken.
func (h gangHost) Placed(holding msg.Holding, spots []gang.Spot) {
	g := h.o.State.Group(holding.Group)
	e := &job.PlaceBundles{Holding: holding, When: h.o.g.step.Now.UnixNano()}
	if g != nil {
		e.At = make([]string, len(g.At))
		for _, s := range spots {
			e.At[s.Bundle] = s.Peer
		}
		h.o.Apply(e)
	}
	for _, s := range spots { // the group may have changed in an entry whose results are yet to be acted on
		if g == nil || g.At[s.Bundle] != s.Peer || g.Holding(s.Bundle) != holding {
			h.Send(s.Peer, new(msg.Unreserve(holding)))
		}
	}
}

func (h gangHost) Infeasible(id model.TaskID, why string) {
	h.o.g.step.Warn(h.o.State.ID, "placement group %s cannot be placed on the current peers: %s; it waits", id, why)
}
