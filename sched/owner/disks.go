package owner

import (
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
)

const (
	// saveWindow is how many objects one disk is asked for at a time.
	saveWindow = 16
	// saveRetry is how long a disk is left alone after a failure.
	saveRetry = time.Second
)

// copyAt names the copy of an object on one peer's disk.
type copyAt struct {
	object raygo.ObjectID
	peer   string
}

// disk is the state of the exchange with one peer's disk. It lasts for one link to that peer.
type disk struct {
	peer string

	// link is the peer's record in Owners.peers when this one was made. It is nil for this peer's
	// own disk.
	link *peer

	// none says that the peer keeps detached jobs in memory only, so it is asked for nothing.
	none bool

	// listed is true once the disk has said which objects it has. It is asked to save only then.
	listed bool

	// paused is true for saveRetry after a failure, while the disk is asked for nothing. problem
	// describes the last failure, until a write succeeds.
	paused  bool
	problem string

	// queue has the objects that the disk is still to be asked for. asked has those that it was
	// asked for and has not confirmed, at most saveWindow.
	queue []raygo.ObjectID
	asked map[raygo.ObjectID]bool
}

// open makes the record of a peer's disk, unless there is one, and asks which objects it has.
func (s *saves) open(id string, link *peer, canSave bool) {
	if s.disks[id] != nil {
		return
	}
	s.disks[id] = &disk{peer: id, link: link, none: !canSave}
	if canSave {
		s.list(s.disks[id])
	}
}

// list starts over with a disk. Its answer says which objects remain to be saved.
func (s *saves) list(d *disk) {
	d.listed, d.paused = false, false
	d.queue, d.asked = nil, map[raygo.ObjectID]bool{}
	s.send(d, &msg.Save{List: true})
}

// send passes a request to a disk: as an effect for this peer's own, and as a message for
// another's. It is dropped if that peer has no disk, or the link has changed since d was made.
func (s *saves) send(d *disk, m *msg.Save) {
	g := s.o.g
	m.Job = s.o.State.ID
	switch {
	case d.none:
	case d.link == nil:
		g.step.Emit(m)
	case g.peers[d.peer] == d.link:
		if len(m.Objects) > 0 {
			g.host.Open(m.Job, d.peer) // the bytes pass through its store
		}
		g.send(d.peer, m)
	}
}

// ask asks a disk to save queued objects, until saveWindow requests are open.
func (s *saves) ask(d *disk) {
	var sources []msg.Source
	for ; len(d.queue) > 0 && len(d.asked) < saveWindow; d.queue = d.queue[1:] {
		obj := s.o.State.Object(d.queue[0])
		if obj != nil && s.irreplaceable[obj.ID] && !d.asked[obj.ID] && !obj.IsAt(job.DiskOf(d.peer)) {
			d.asked[obj.ID] = true
			sources = append(sources, obj.Source())
		}
	}
	if len(sources) > 0 {
		s.send(d, &msg.Save{Objects: sources})
	}
}

// Saved handles a peer's report of which objects its disk has, has written or has lost.
func (o *Owner) Saved(peer string, m *msg.Saved) {
	s, holder := &o.copies.saves, job.DiskOf(peer)
	d := s.disks[peer]
	if d == nil || d.none {
		return // it is asked for a list when it counts again
	}
	if m.NoDisk {
		d.none = true
		s.checkDisks()
		return
	}
	gone := m.Gone
	if m.All {
		gone = s.missing(holder, m.Objects)
	}
	for _, id := range gone {
		if obj := o.State.Object(id); obj != nil && obj.IsAt(holder) {
			o.Apply(&job.Drop{Object: id, Peer: holder})
			d.queue = append(d.queue, id)
		}
	}
	for _, id := range m.Objects {
		if d.asked[id] && !m.All {
			s.written(d, id)
		} else if obj := o.State.Object(id); id.Job() == m.Job && (obj == nil || !obj.IsAt(holder)) {
			o.free(job.Free{Peer: holder, Object: id}) // it may be of a value that was made again since
		}
	}
	// An object that was freed meanwhile cannot be fetched, and that is no fault of the disk.
	mustSave := func(id raygo.ObjectID) bool { return s.irreplaceable[id] }
	if m.Problem != "" && (len(m.Gone) == 0 || slices.ContainsFunc(m.Gone, mustSave)) {
		s.pause(d, m.Problem)
		return
	}
	for _, id := range m.Gone {
		if d.asked[id] {
			delete(d.asked, id)
			d.queue = append(d.queue, id)
		}
	}
	if m.All && !d.paused {
		d.listed, d.queue = true, s.sorted()
	}
	if d.listed {
		s.ask(d)
	}
}

// missing lists the objects that the job's state has on a disk, and that the disk has not listed.
func (s *saves) missing(holder string, listed []raygo.ObjectID) (ids []raygo.ObjectID) {
	has := make(map[raygo.ObjectID]bool, len(listed))
	for _, id := range listed {
		has[id] = true
	}
	for _, obj := range s.o.State.CopiesAt(holder) {
		if !has[obj.ID] {
			ids = append(ids, obj.ID)
		}
	}
	return ids
}

// written records that a disk has saved an object. The copy counts as safe once that is committed.
func (s *saves) written(d *disk, id raygo.ObjectID) {
	delete(d.asked, id)
	d.problem = ""
	at := copyAt{id, d.peer}
	s.pending[at] = true
	s.o.Apply(&job.Copy{Object: id, Peer: job.DiskOf(d.peer)})
	s.o.log.Hold(func() { delete(s.pending, at) })
}

// pause asks nothing of a disk for saveRetry after a failure, and then starts over with it.
func (s *saves) pause(d *disk, problem string) {
	d.problem, d.listed = problem, false
	if d.paused {
		return
	}
	d.paused = true
	s.o.after(saveRetry, func() {
		if s.disks[d.peer] == d {
			s.list(d)
		}
	})
}

// FreeSaved has a peer delete the file of an object. If it is out of reach, its next list shows the file.
func (o *Owner) FreeSaved(peer string, id raygo.ObjectID) {
	if d := o.copies.saves.disks[peer]; d != nil {
		o.copies.saves.send(d, &msg.Save{Delete: []raygo.ObjectID{id}})
	}
}
