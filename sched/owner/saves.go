package owner

import (
	"fmt"
	"maps"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/job"
	"github.com/raygo/raygo/sched/msg"
)

const (
	// safeCopies is how many peers must have an object before a driver may leave.
	safeCopies = 2
	// saveWindow is how many objects one disk is asked for at a time.
	saveWindow = 16
	// saveRetry is how long a disk is left alone after a failure.
	saveRetry = time.Second
	// classifyAfter delays the check whether a result must be saved. One that is freed sooner is not
	// worth saving.
	classifyAfter = 2 * time.Second
)

// saves has the irreplaceable objects of a detached job written to the disks of the peers that keep its
// log. The log records each such copy, so the next owner knows them. All else here is derived anew.
type saves struct {
	o *Owner

	// irreplaceable has the objects that must be saved: they have bytes, and could not be made
	// again. It is nil until Keepers is first called, and nothing is saved before that.
	irreplaceable map[raygo.ObjectID]bool

	// unclassified has the stored objects of which classify has yet to decide whether they must be saved.
	// classifyAll makes it check every stored object, which is necessary at first and whenever lineage
	// has lost an argument. timed is true while the timer for classify is set.
	unclassified map[raygo.ObjectID]bool
	classifyAll  bool
	timed        bool

	// voters are the other peers that have the whole log.
	voters []string

	// disks has a record for this peer and for each voter that can be reached. Clients, which offer
	// no resources, have none.
	disks map[string]*disk

	// inMemory is true while one of those peers cannot save. Then object stores keep copies as
	// well.
	inMemory bool

	// pending has the copies that are written, but whose entry the log has not committed. They do
	// not count as safe yet.
	pending map[copyAt]bool
}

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

// isClient reports whether this peer is only there for its programs, and may leave with them.
func (g *Owners) isClient() bool { return g.cfg.Resources.CPU == 0 && g.cfg.Resources.Memory == 0 }

// Keepers tells the owner of a detached job which other peers have its log. Call it whenever they or
// their links change.
func (o *Owner) Keepers(voters []string) {
	s, g := &o.copies.saves, o.g
	if s.irreplaceable == nil {
		s.begin(o)
	}
	s.voters = voters
	for _, peer := range o.State.Disks() {
		if peer != g.cfg.Self && !slices.Contains(voters, peer) { // its files go with its log
			o.Apply(&job.PeerLost{Peer: job.DiskOf(peer), Reason: "it no longer keeps the job's log"})
		}
	}
	maps.DeleteFunc(s.disks, func(id string, d *disk) bool {
		return d.link != nil && (d.link != g.peers[id] || !slices.Contains(voters, id))
	})
	for _, id := range voters {
		if p := g.peers[id]; p != nil && p.offers {
			s.open(id, p, true) // until it answers that it has no disk
		}
	}
	if !g.isClient() {
		s.open(g.cfg.Self, nil, g.cfg.Disk)
	}
	s.checkDisks()
}

// checkDisks has stores keep copies too, while some peer with the log cannot save.
func (s *saves) checkDisks() {
	was := s.inMemory
	s.inMemory = slices.ContainsFunc(slices.Collect(maps.Values(s.disks)), func(d *disk) bool { return d.none })
	if s.inMemory && !was {
		for _, id := range s.sorted() {
			s.keepInMemory(s.o.State.Object(id))
		}
	}
}

// begin starts saving for a job, and checks which of its objects must be saved.
func (s *saves) begin(o *Owner) {
	*s = saves{
		o: o, irreplaceable: map[raygo.ObjectID]bool{}, unclassified: map[raygo.ObjectID]bool{},
		disks: map[string]*disk{}, pending: map[copyAt]bool{}, classifyAll: true,
	}
	if o.g.cfg.Disk && !o.State.Shared {
		o.Apply(&job.Share{}) // a restart empties the store, so the job needs lineage even if it is alone
	}
	s.classify()
}

func (s *saves) sorted() []raygo.ObjectID {
	return slices.SortedFunc(maps.Keys(s.irreplaceable), job.ByObjectID)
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

// review decides, now or by a timer, whether an object whose copies have changed must be saved.
func (s *saves) review(obj *job.Object) {
	switch {
	case s.irreplaceable == nil:
	case !obj.HasBytes() || obj.Lost():
		if obj.LineagePins > 0 && obj.HasBytes() && obj.Irreplaceable() {
			s.classifyAll = true
			s.classifyLater()
		}
		delete(s.irreplaceable, obj.ID)
		delete(s.unclassified, obj.ID)
	case s.irreplaceable[obj.ID]:
	case obj.Put && s.o.allLasts():
		s.add(obj)
	default:
		s.unclassified[obj.ID] = true
		s.classifyLater()
	}
}

func (s *saves) classifyLater() {
	if !s.timed {
		s.timed = true
		s.o.after(classifyAfter, func() {
			s.timed = false
			s.classify()
		})
	}
}

// classify decides which of the unclassified objects must be saved, and queues them for the disks.
func (s *saves) classify() {
	if s.irreplaceable == nil || !s.o.State.Detached && s.o.State.KeptAlive() == 0 {
		return
	}
	state := s.o.State
	if s.classifyAll {
		for obj := range state.Objects {
			if obj.HasBytes() {
				s.unclassified[obj.ID] = true
			}
		}
	}
	ids := slices.SortedFunc(maps.Keys(s.unclassified), job.ByObjectID)
	s.classifyAll = false
	clear(s.unclassified)
	var lasts func(*job.Object) bool
	for _, id := range ids {
		obj := state.Object(id)
		if obj == nil || !obj.HasBytes() || obj.Lost() || s.irreplaceable[id] || !obj.Irreplaceable() {
			continue
		}
		if lasts == nil {
			lasts = s.o.lastingObjects()
		}
		if lasts(obj) {
			s.add(obj)
		} else { // It may yet be passed to a detached actor.
			s.unclassified[id] = true
			s.classifyLater()
		}
	}
}

// add marks an object as irreplaceable, and queues it for every disk that is ready.
func (s *saves) add(obj *job.Object) {
	s.irreplaceable[obj.ID] = true
	s.keepInMemory(obj)
	for _, id := range slices.Sorted(maps.Keys(s.disks)) {
		if d := s.disks[id]; d.listed {
			d.queue = append(d.queue, obj.ID)
			s.ask(d)
		}
	}
}

// keepInMemory has object stores keep safeCopies copies of an object, if some peer has no disk.
func (s *saves) keepInMemory(obj *job.Object) {
	n := safeCopies
	if s.o.g.isClient() {
		n++ // its own copy counts as one
	}
	if s.inMemory && obj != nil && obj.HasBytes() && obj.Copies.Wanted < n {
		s.o.copies.want(obj, n)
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

// Unsaved describes what a detached job could lose with a single peer.
type Unsaved struct {
	// Objects and Bytes measure what is still to be saved.
	Objects int
	Bytes   uint64

	// Keepers are the peers that stay and have the log, this one included. Want is how many there
	// should be.
	Keepers []string
	Want    int

	// Problem is the last failure of a disk, or "".
	Problem string

	// InMemory says that the job has objects that it cannot compute again, and that some peer with
	// its log has no disk for them.
	InMemory bool
}

// Unsaved counts the irreplaceable objects that are not yet on two peers that stay, or on the only one.
// With a process, it counts only what that one put, and the results of its calls.
func (o *Owner) Unsaved(proc raygo.ProcID) (u Unsaved) {
	s := &o.copies.saves
	if s.irreplaceable == nil {
		return Unsaved{Want: 1}
	}
	u.Keepers, u.Want = s.keepers()
	u.InMemory = s.inMemory && len(s.irreplaceable) > 0
	for _, ids := range []map[raygo.ObjectID]bool{s.irreplaceable, s.unclassified} {
		for id := range ids {
			obj := o.State.Object(id)
			if obj == nil || proc != 0 && !o.State.MayHaveGiven(proc, id.Task()) || s.count(obj) >= u.Want {
				continue
			}
			if s.irreplaceable[id] || obj.Irreplaceable() {
				u.Objects++
				u.Bytes += obj.Value.Size
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(s.disks)) {
		if problem := s.disks[id].problem; problem != "" {
			u.Problem = fmt.Sprintf("peer %s: %s", id, problem)
		}
	}
	return u
}

// keepers lists the peers that stay and have the log, and says how many there could be.
func (s *saves) keepers() (have []string, want int) {
	g := s.o.g
	if s.counts(g.cfg.Self) {
		have = append(have, g.cfg.Self)
	}
	for _, id := range s.voters {
		if s.counts(id) {
			have = append(have, id)
		}
	}
	want = len(have)
	for _, p := range g.order {
		if p.hasCPU && !p.draining && !slices.Contains(have, p.id) {
			want++
		}
	}
	return have, min(max(want, 1), safeCopies)
}

// counts reports whether a peer is neither a client nor leaving. One that is out of reach may be back.
func (s *saves) counts(id string) bool {
	g := s.o.g
	if id == g.cfg.Self {
		return !g.isClient() && !g.draining
	}
	p := g.peers[id]
	return p == nil || p.takesCopies()
}

// count is the number of peers that stay and have an object safely: on disk, or kept in the store if the
// peer cannot save.
func (s *saves) count(obj *job.Object) (n int) {
	for _, holder := range obj.Holders() {
		peer, isDisk := job.PeerOf(holder)
		switch {
		case !s.counts(peer):
		case isDisk && !s.pending[copyAt{obj.ID, peer}]:
			n++
		case !isDisk && s.inMemory && !obj.IsAt(job.DiskOf(peer)) && !s.canSave(peer) &&
			slices.Contains(obj.Copies.Keepers, peer):
			n++
		}
	}
	return n
}

func (s *saves) canSave(peer string) bool { return s.disks[peer] != nil && !s.disks[peer].none }
