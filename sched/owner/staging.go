package owner

import (
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
)

// A call of an actor with a checkpoint at every call never runs again once it counts. So its large
// results are copied to a second peer first, while its report is unsafe. The job's state has no value
// for them yet and cannot list that copy, so the owner does: the copy is staged. The next owner
// knows nothing of it, and asks anew.

// stageAgain is the pause after a peer has said that it could not make a staged copy.
const stageAgain = time.Second

// stagedCopy is the second copy of a result whose report is unsafe. There are no more of these than
// results of the calls that were sent to actors.
type stagedCopy struct {
	// maker is the actor's peer, and keeper the peer that was asked for the copy.
	maker, keeper string

	// link is the keeper's record when it was asked, or nil for this peer. A peer that has another
	// record by now may have lost the request or the copy.
	link *peer

	// made is true once the keeper has the bytes. If it has not by until, another peer is asked.
	made  bool
	until time.Time
}

// stageResults asks for copies of a report's large results, and reports whether all are made that
// can be.
func (a *actor) stageResults(r *job.Report) (enough bool) {
	enough = true
	for _, result := range r.LargeResults() {
		result.Holders = []string{a.state.Peer}
		enough = a.o.copies.stage(result) && enough
	}
	return enough
}

// stage has a second peer copy a result that is only at the peer which made it. It reports true
// once that copy exists, or if none is needed or possible. Call it again until then: a keeper that
// is late or gone is replaced.
func (c *copies) stage(result msg.Source) (enough bool) {
	g, maker := c.g, result.Holders[0]
	if c.o.log == nil && maker == g.cfg.Self { // The job would end with that peer.
		return true
	}
	failed := ""
	if s := c.staged[result.Object]; s != nil {
		if s.link == g.peers[s.keeper] && (s.made || g.step.Now.Before(s.until)) {
			return s.made
		}
		failed = s.keeper
		c.unstage(result.Object)
	}
	keeper := c.chooseKeeper(result.Object, maker, failed)
	if keeper == "" {
		return true
	}
	c.staged[result.Object] = &stagedCopy{
		maker: maker, keeper: keeper, link: g.peers[keeper], until: c.deadline(result.Size),
	}
	if keeper == g.cfg.Self {
		g.step.Emit(&msg.CopyHere{Source: result})
	} else {
		g.host.Open(c.o.State.ID, keeper)
		g.send(keeper, &msg.CopyObject{Source: result})
	}
	return false
}

// chooseKeeper picks the peer for a staged copy; "" if there is none. It prefers the caller's, which
// is likely to read the result, and takes the one that has just failed only for want of another.
func (c *copies) chooseKeeper(result raygo.ObjectID, maker, failed string) string {
	g := c.g
	var able []string
	if maker != g.cfg.Self && !g.draining && !g.isClient() {
		able = append(able, g.cfg.Self)
	}
	for _, p := range g.order {
		if p.id != maker && p.takesCopies() {
			able = append(able, p.id)
		}
	}
	if len(able) > 1 {
		able = slices.DeleteFunc(able, func(id string) bool { return id == failed })
	}
	if len(able) == 0 {
		return ""
	}
	if obj := c.o.State.Object(result); obj != nil && slices.Contains(able, c.o.peerOf(obj.Submitter)) {
		return c.o.peerOf(obj.Submitter)
	}
	return able[g.step.Rand.IntN(len(able))]
}

// stagedAt returns the staged copy that a peer was asked for, or nil.
func (c *copies) stagedAt(peer string, id raygo.ObjectID) *stagedCopy {
	if s := c.staged[id]; s != nil && s.keeper == peer {
		return s
	}
	return nil
}

// countsOn reports whether the job needs a peer to keep an object's bytes: as a copy that the state
// lists, as a result that does not count yet, or as the staged copy of such a result.
func (o *Owner) countsOn(peer string, id raygo.ObjectID) bool {
	obj, t := o.State.Object(id), o.State.Task(id.Task())
	return obj != nil && obj.IsAt(peer) || t != nil && t.Unsafe && t.At == peer || o.copies.stagedAt(peer, id) != nil
}

// unstage gives a staged copy up.
func (c *copies) unstage(id raygo.ObjectID) {
	keeper := c.staged[id].keeper
	delete(c.staged, id)
	c.o.free(job.Free{Peer: keeper, Object: id})
}

// freed gives a staged copy up with its original. The call may run again, and give other bytes.
func (c *copies) freed(f job.Free) {
	if s := c.staged[f.Object]; s != nil && s.maker == f.Peer {
		c.unstage(f.Object)
	}
}

// adopt enters the staged copy of a result into the job's state, now that its call counts.
func (c *copies) adopt(id raygo.ObjectID) {
	s := c.staged[id]
	if s == nil {
		return
	}
	delete(c.staged, id)
	c.o.Apply(&job.Copy{Object: id, Peer: s.keeper, Keeps: true})
	if obj := c.o.State.Object(id); obj != nil && obj.HasBytes() {
		c.secure(obj)
	}
}
