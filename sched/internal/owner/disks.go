package owner

import (
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

// A disk is a holder as a store is, and orders.go asks both. This file only carries those requests and their
// answers. A disk outlives links and owners, so each of those begins with its list of what it has.

const (
	// These say how many objects one disk writes at a time.
	largeWindow  = 16
	mediumWindow = 256
	// saveRetry is how long a disk is left alone after a failure.
	saveRetry = time.Second
)

type diskState uint8

const (
	diskAway    diskState = iota // Its peer is out of reach.
	diskListing                  // It has yet to say which objects it has.
	diskReady                    // Only now is it asked for copies.
	diskPaused                   // It has failed, and is listed again after saveRetry.
	diskNone                     // Its peer keeps detached jobs in memory only.
)

// disk is one peer's disk, as one job uses it.
type disk struct {
	s    *saves
	peer string

	// holder is the disk's name among the holders of an object.
	holder string

	// link is the peer's record in Owners.peers when state last left diskAway. It is nil for this peer.
	link  *peer
	state diskState

	// problem describes the last failure, until a write succeeds. For as long, full says that not even
	// a medium value could be written.
	problem string
	full    bool

	// Answers wait for medium values, so those do not queue behind large ones.
	large, medium writes

	// touched is true while the disk is in Owners.writing.
	touched bool
}

// writes paces the requests to a disk.
type writes struct {
	// queue has those that are not sent yet, and sent those that are not answered.
	queue []model.ObjectID
	sent  map[model.ObjectID]bool
}

// isSound reports whether the disk is likely to make a copy soon. It is false for nil.
func (d *disk) isSound() bool {
	return d != nil && (d.state == diskListing || d.state == diskReady) && !d.full
}

// isWorthWaiting reports whether the disk may make a copy, if only after a pause.
func (d *disk) isWorthWaiting() bool { return d.state != diskAway && d.state != diskNone && !d.full }

// open returns the disk of a peer, and has it listed if its link is new. It returns nil if the peer is out of
// reach, or saves nothing for this job.
func (s *saves) open(id string) *disk {
	g := s.o.g
	p := g.peers[id]
	takesPart := !g.isClient()
	if id != g.cfg.Self {
		takesPart = p != nil && p.offers
	}
	if !takesPart {
		return nil
	}
	d := s.disks[id]
	if d != nil && d.state != diskAway {
		return d
	}
	d = &disk{s: s, peer: id, holder: job.DiskOf(id), link: p, state: diskNone}
	s.disks[id] = d
	if p != nil || g.cfg.Disk {
		d.list()
	}
	return d
}

// list starts over with the disk.
func (d *disk) list() {
	d.state = diskListing
	d.send(&msg.Save{List: true})
}

// send passes a request on: as an effect for this peer's own disk, and as a message for another's.
func (d *disk) send(m *msg.Save) {
	g := d.s.o.g
	m.Job = d.s.o.State.ID
	switch {
	case d.state == diskNone, d.state == diskAway:
	case d.link == nil:
		g.step.Emit(m)
	default:
		// The bytes pass through the peer's store. One without the log knows the owner only of an open job.
		if len(m.Objects) > 0 || (m.List && !d.s.hasLog(d.peer)) {
			g.host.Open(m.Job, d.peer)
		}
		g.send(d.peer, m)
	}
}

// write queues the request for a copy. Those of one step travel together.
func (d *disk) write(src *msg.Source) {
	w := &d.large
	if msg.IsMedium(src.Size) {
		w = &d.medium
	}
	w.queue = append(w.queue, src.Object)
	d.touch()
}

func (d *disk) touch() {
	if g := d.s.o.g; !d.touched {
		d.touched = true
		g.writing = append(g.writing, d)
	}
}

// flush sends the queued requests, as far as the windows allow.
func (d *disk) flush() {
	d.touched = false
	if d.state == diskReady && !d.s.o.ended {
		d.fill(&d.medium, mediumWindow)
		d.fill(&d.large, largeWindow)
	}
}

func (d *disk) fill(w *writes, window int) {
	o := d.s.o
	var sources []msg.Source
	for ; len(w.queue) > 0 && len(w.sent) < window; w.queue = w.queue[1:] {
		src, ok := o.copies.sourceOf(w.queue[0])
		if ok && o.copies.orders[src.Object].to(d.holder) != nil {
			w.sent[src.Object] = true
			sources = append(sources, src)
		}
	}
	if len(sources) > 0 {
		d.send(&msg.Save{Objects: sources})
	}
}

// answered ends the write of an object. It reports whether there was one whose copy is still asked for.
func (d *disk) answered(id model.ObjectID) bool {
	wasSent := d.medium.sent[id] || d.large.sent[id]
	delete(d.medium.sent, id)
	delete(d.large.sent, id)
	return wasSent && d.s.o.copies.orders[id].to(d.holder) != nil
}

// Saved handles a peer's report of which objects its disk has, has written or has lost.
func (o *Owner) Saved(peer string, m *msg.Saved) {
	switch d := o.copies.saves.disks[peer]; {
	case d == nil, d.state == diskNone, d.state == diskAway: // It is listed when it counts again.
	case m.NoDisk:
		d.state = diskNone
		d.s.checkDisks()
		d.changed()
	case m.All:
		d.listed(m.Objects)
	default:
		d.reported(m)
	}
}

// listed takes the list of all that the disk has.
func (d *disk) listed(ids []model.ObjectID) {
	o := d.s.o
	has := make(map[model.ObjectID]bool, len(ids))
	for _, id := range ids {
		has[id] = true
		d.freeIfUnknown(id)
	}
	for _, obj := range o.State.CopiesAt(d.holder) {
		if !has[obj.ID] {
			o.Apply(&job.Drop{Object: obj.ID, Peer: d.holder})
		}
	}
	if d.state != diskPaused {
		d.forgetRequests()
		d.state = diskReady
		d.changed()
	}
}

// reported takes the answer to writes and deletions.
func (d *disk) reported(m *msg.Saved) {
	o := d.s.o
	for _, id := range m.Objects {
		if d.answered(id) {
			d.problem = ""
			d.full = false
			d.s.record(id, d)
		} else {
			d.freeIfUnknown(id)
		}
	}
	// An object that was freed meanwhile cannot be fetched, and that is no fault of the disk.
	isWanted := func(id model.ObjectID) bool { return d.s.isWanted(id) || o.copies.orders[id].isStaged() }
	if m.Problem != "" && (len(m.Gone) == 0 || slices.ContainsFunc(m.Gone, isWanted)) {
		d.full = d.full || slices.ContainsFunc(m.Gone, func(id model.ObjectID) bool { return d.medium.sent[id] })
		d.pause(m.Problem)
	}
	for _, id := range m.Gone {
		if d.answered(id) {
			o.copies.withdraw(id, d.holder)
		}
		if obj := o.State.Object(id); obj != nil && obj.IsAt(d.holder) {
			o.Dropped(d.holder, id)
		} else if obj != nil && d.s.isWanted(id) {
			o.copies.review(obj)
		}
	}
	d.touch()
}

// freeIfUnknown deletes a file that the job does not count. It may be of a value that was made again since.
func (d *disk) freeIfUnknown(id model.ObjectID) {
	o := d.s.o
	if id.Job() == o.State.ID && !o.countsOn(d.holder, id) {
		o.free(job.Free{Peer: d.holder, Object: id})
	}
}

// forgetRequests gives up the copies that the disk has not confirmed.
func (d *disk) forgetRequests() {
	for _, w := range []*writes{&d.medium, &d.large} {
		for _, id := range slices.AppendSeq(w.queue, maps.Keys(w.sent)) {
			d.s.o.copies.withdraw(id, d.holder)
		}
		*w = writes{sent: map[model.ObjectID]bool{}}
	}
}

// pause asks nothing of the disk for saveRetry after a failure, and then starts over with it.
func (d *disk) pause(problem string) {
	d.problem = problem
	if d.state == diskPaused {
		return
	}
	d.state = diskPaused
	d.s.o.after(saveRetry, func() {
		if d.state == diskPaused {
			d.list()
		}
	})
	d.changed()
}

// close ends the use of the disk, until saves.open is called again. The disk may be nil.
func (d *disk) close() {
	if d != nil {
		d.state = diskAway
		d.problem = ""
		d.forgetRequests()
		d.changed()
	}
}

// changed reviews the objects that may depend on the disk's state.
func (d *disk) changed() {
	s := d.s
	var all []*job.Object
	if s.hasLog(d.peer) {
		all = s.sorted()
	} else {
		all = s.o.heldBy(d.peer)
	}
	for _, obj := range all {
		if s.isWanted(obj.ID) {
			s.o.copies.review(obj)
		}
	}
	s.o.backups.retry()
}

// FreeSaved has a peer delete the file of an object. If it is out of reach, its next list shows the file.
func (o *Owner) FreeSaved(peer string, id model.ObjectID) {
	if d := o.copies.saves.disks[peer]; d != nil {
		d.send(&msg.Save{Delete: []model.ObjectID{id}})
	}
}

// ClearDisks has the files of a job deleted that is over for good. Those beside a log go with that.
func (o *Owner) ClearDisks() {
	s := &o.copies.saves
	for _, peer := range slices.Sorted(maps.Keys(s.disks)) {
		if !s.hasLog(peer) {
			s.disks[peer].send(&msg.Save{Clear: true})
		}
	}
}
