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

	// young says when each medium value became unclassified: see isPassing.
	young map[raygo.ObjectID]time.Time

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
		young: map[raygo.ObjectID]time.Time{},
	}
	if o.g.cfg.Disk && !o.State.Shared {
		o.Apply(&job.Share{}) // a restart empties the store, so the job needs lineage even if it is alone
	}
	s.classify()
}

func (s *saves) sorted() []raygo.ObjectID {
	return slices.SortedFunc(maps.Keys(s.irreplaceable), job.ByObjectID)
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
		delete(s.young, obj.ID)
	case s.irreplaceable[obj.ID]:
	case obj.Put && s.o.allLasts() && !msg.IsMedium(obj.Value.Size):
		s.add(obj)
	default:
		if msg.IsMedium(obj.Value.Size) && !s.unclassified[obj.ID] {
			s.young[obj.ID] = s.o.g.step.Now
		}
		s.unclassified[obj.ID] = true
		s.classifyLater()
	}
}

// isPassing reports whether a medium value is likely to be freed before its three files would pay. Two stores
// keep it meanwhile: see backups.
func (s *saves) isPassing(obj *job.Object) bool {
	wait := classifyAfter
	if obj.TaskPins > 0 && obj.Refs == 0 { // It is only on its way to a task.
		wait = readerWait
	}
	return s.o.g.step.Now.Sub(s.young[obj.ID]) < wait && !s.o.g.draining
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
		if lasts(obj) && !s.isPassing(obj) {
			s.add(obj)
		} else { // It may yet stay, or be passed to a detached actor.
			s.unclassified[id] = true
			s.classifyLater()
		}
	}
}

// add marks an object as irreplaceable, and queues it for every disk that is ready.
func (s *saves) add(obj *job.Object) {
	if s.irreplaceable[obj.ID] {
		return
	}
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
	if s.inMemory && obj != nil && obj.HasBytes() {
		s.o.copies.secure(obj, inStores)
	}
}

// hasEnough reports whether an object is on as many disks as there can be.
func (s *saves) hasEnough(obj *job.Object) bool {
	stay, want := s.keepers()
	if len(stay) == 0 { // The last peer drains, and its own disk has to do.
		return !s.canSave(s.o.g.cfg.Self) || obj.IsAt(job.DiskOf(s.o.g.cfg.Self))
	}
	return s.count(obj) >= min(want, len(stay))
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
