package owner

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

const (
	// classifyAfter delays the check whether a result must be saved. One that is freed sooner is not
	// worth saving.
	classifyAfter = 2 * time.Second
	// classifyPause is the least time between two checks, since one may look at all of the job.
	classifyPause = 500 * time.Millisecond
)

// saves decides which objects of a job with a log go to disks, and to which. The log records each such copy, so the
// next owner knows them. All else here is derived anew.
type saves struct {
	o *Owner

	// begun is true once Keepers has been called.
	begun bool

	// wanted has the objects that must be saved, and where.
	wanted map[model.ObjectID]safety

	// unclassified has the stored objects of which classify has yet to decide whether they must be saved, and
	// when that is due. classifyAll makes it check every stored object, which is necessary at first and whenever
	// lineage has lost an argument. timed is true while the timer for classify is set.
	unclassified map[model.ObjectID]time.Time
	classifyAll  bool
	timed        bool

	// voters are the other peers that have the whole log.
	voters []string

	// disks has a record for each peer that has the log, or has kept a medium value. Clients, which offer
	// no resources, have none.
	disks map[string]*disk

	// inMemory is true while a peer with the log cannot save. Then object stores keep copies as
	// well.
	inMemory bool

	// pending has the copies that are written, but whose entry the log has not committed. They do
	// not count as safe yet.
	pending map[copyAt]bool
}

// copyAt names the copy of an object on one peer's disk.
type copyAt struct {
	object model.ObjectID
	peer   string
}

func newSaves(o *Owner) saves {
	return saves{
		o: o, wanted: map[model.ObjectID]safety{}, unclassified: map[model.ObjectID]time.Time{},
		disks: map[string]*disk{}, pending: map[copyAt]bool{},
	}
}

func (s *saves) isWanted(id model.ObjectID) bool { return s.wanted[id] != inStores }

func (s *saves) hasLog(peer string) bool {
	return peer == s.o.g.cfg.Self || slices.Contains(s.voters, peer)
}

// isClient reports whether this peer is only there for its programs, and may leave with them.
func (g *Owners) isClient() bool { return g.cfg.Resources.CPU == 0 && g.cfg.Resources.Memory == 0 }

// Keepers tells the owner of a detached job which other peers have its log. Call it whenever they or
// their links change.
func (o *Owner) Keepers(voters []string) {
	s := &o.copies.saves
	former := s.voters
	s.voters = voters
	if !s.begun {
		former = slices.DeleteFunc(o.State.Disks(), s.hasOnlyMedium)
		s.begin()
	}
	for _, peer := range former {
		if !s.hasLog(peer) {
			s.dismiss(peer)
		}
	}
	for _, peer := range voters {
		if d := s.open(peer); d != nil && d.state == diskReady && !slices.Contains(former, peer) {
			d.changed()
		}
	}
	s.open(o.g.cfg.Self)
	for _, peer := range slices.Concat(o.State.Disks(), slices.Sorted(maps.Keys(s.disks))) {
		s.open(peer)
	}
	s.checkDisks()
}

// hasOnlyMedium reports whether a peer's disk has nothing that is saved only beside the log.
func (s *saves) hasOnlyMedium(peer string) bool {
	isLarge := func(obj *job.Object) bool { return !msg.IsMedium(obj.Value.Size) }
	return !slices.ContainsFunc(s.o.State.CopiesAt(job.DiskOf(peer)), isLarge)
}

// dismiss gives up the files of a peer that no longer has the log, since they go with that.
func (s *saves) dismiss(peer string) {
	d := s.disks[peer]
	delete(s.disks, peer)
	d.close()
	if slices.Contains(s.o.State.Disks(), peer) {
		s.o.Apply(&job.PeerLost{Peer: job.DiskOf(peer), Reason: "it no longer keeps the job's log"})
	}
}

// logDisks lists the disks of the peers with the log.
func (s *saves) logDisks() (disks []*disk) {
	for _, peer := range slices.Concat(s.voters, []string{s.o.g.cfg.Self}) {
		if d := s.disks[peer]; d != nil {
			disks = append(disks, d)
		}
	}
	return disks
}

// checkDisks has stores keep copies too, while some peer with the log cannot save.
func (s *saves) checkDisks() {
	was := s.inMemory
	s.inMemory = slices.ContainsFunc(s.logDisks(), func(d *disk) bool { return d.state == diskNone })
	if s.inMemory && !was {
		for _, obj := range s.sorted() {
			s.o.copies.secure(obj, inStores)
		}
	}
}

// begin starts saving for a job, and checks which of its objects must be saved.
func (s *saves) begin() {
	s.begun = true
	s.classifyAll = true
	if o := s.o; o.g.cfg.Disk && !o.State.Shared {
		o.Apply(&job.Share{}) // a restart empties the store, so the job needs lineage even if it is alone
	}
	s.classify()
}

// sorted lists the objects that must be saved, by ID.
func (s *saves) sorted() (all []*job.Object) {
	for _, id := range slices.SortedFunc(maps.Keys(s.wanted), model.ByObjectID) {
		if obj := s.o.State.Object(id); obj != nil && obj.HasBytes() {
			all = append(all, obj)
		}
	}
	return all
}

// review decides, now or by a timer, whether an object whose copies have changed must be saved.
func (s *saves) review(obj *job.Object) {
	switch {
	case !s.begun:
	case !obj.HasBytes() || obj.Lost():
		if obj.LineagePins > 0 && obj.HasBytes() && obj.Irreplaceable() {
			s.classifyAll = true
			s.classifyIn(classifyAfter)
		}
		delete(s.wanted, obj.ID)
		delete(s.unclassified, obj.ID)
	case s.isWanted(obj.ID):
	case obj.Put && s.o.Mode().AllLasts() && !msg.IsMedium(obj.Value.Size):
		s.o.copies.secure(obj, besideLog)
	default:
		s.classifyLater(obj.ID)
	}
}

// classifyLater gives an object its own classifyAfter, whenever the timer is next due for others.
func (s *saves) classifyLater(id model.ObjectID) {
	if _, waits := s.unclassified[id]; !waits {
		s.unclassified[id] = s.o.g.step.Now.Add(classifyAfter)
	}
	s.classifyIn(classifyAfter)
}

func (s *saves) classifyIn(d time.Duration) {
	if !s.timed {
		s.timed = true
		s.o.after(d, func() {
			s.timed = false
			s.classify()
		})
	}
}

// takeDue removes the unclassified objects that are due, and returns them by ID. It sets the timer for the others.
func (s *saves) takeDue() (ids []model.ObjectID) {
	next := classifyAfter
	for id, due := range s.unclassified {
		if left := due.Sub(s.o.g.step.Now); left > 0 {
			next = min(next, left)
			continue
		}
		ids = append(ids, id)
		delete(s.unclassified, id)
	}
	if len(s.unclassified) > 0 {
		s.classifyIn(max(next, classifyPause))
	}
	slices.SortFunc(ids, model.ByObjectID)
	return ids
}

// classify decides which of the objects that are due must be saved, and queues them for the disks.
func (s *saves) classify() {
	if !s.begun || (!s.o.Mode().IsDetached() && s.o.State.KeptAlive() == 0) {
		return
	}
	state := s.o.State
	if s.classifyAll {
		for obj := range state.Objects {
			if obj.HasBytes() {
				s.unclassified[obj.ID] = s.o.g.step.Now
			}
		}
	}
	s.classifyAll = false
	var lasts func(*job.Object) bool
	for _, id := range s.takeDue() {
		obj := state.Object(id)
		if obj == nil || !obj.HasBytes() || obj.Lost() || s.isWanted(id) || !obj.Irreplaceable() {
			continue
		}
		if lasts == nil {
			lasts = s.o.lastingObjects()
		}
		switch {
		case !lasts(obj): // It may yet be passed to a detached actor.
			s.classifyLater(id)
		case s.o.backups.needsCopy(obj) && s.o.outlivesPowerCut(): // Any two disks will do.
			s.unclassified[id] = s.o.g.step.Now
			s.o.backups.addValues(0, id)
		default:
			s.o.copies.secure(obj, besideLog)
		}
	}
}

// disksFor lists the disks that are to have an object.
func (s *saves) disksFor(obj *job.Object) []*disk {
	c, where := &s.o.copies, s.wanted[obj.ID]
	if where == inStores {
		return nil
	}
	needsLogDisks := where == besideLog || c.stores(obj.Value.Size, "") < safeCopies
	// The maker's disk must not be the only one. A reader would wait for a dead maker to return, rather than
	// hear at once that the value is lost.
	if msg.IsMedium(obj.Value.Size) && hasSecondCopy(obj) && s.written(obj) < safeCopies {
		return s.disksOf(obj.Copies.Keepers, needsLogDisks)
	}
	return s.disksOf(nil, needsLogDisks)
}

// disksOf lists the disks of some peers. It adds the disks with the log if they are needed, or if one of those peers
// cannot save.
func (s *saves) disksOf(peers []string, needsLogDisks bool) (disks []*disk) {
	for _, peer := range peers {
		if !s.o.copies.isAtHand(peer) {
			continue
		}
		d := s.open(peer)
		needsLogDisks = needsLogDisks || !d.isSound()
		if d != nil {
			disks = append(disks, d)
		}
	}
	if needsLogDisks {
		disks = append(disks, s.logDisks()...)
	}
	return disks
}

// written counts the disks that have an object, of peers that stay. Some of the entries may not be committed.
func (s *saves) written(obj *job.Object) (n int) {
	for _, holder := range obj.Holders() {
		if peer, isDisk := job.PeerOf(holder); isDisk && s.counts(peer) {
			n++
		}
	}
	return n
}

// isUnderWay reports whether a medium value lacks a second disk that it will get.
func (s *saves) isUnderWay(obj *job.Object) bool {
	if !s.isWanted(obj.ID) || s.written(obj) >= safeCopies {
		return false
	}
	willWrite := func(d *disk) bool { return d.isWorthWaiting() && !obj.IsAt(d.holder) }
	return !s.o.copies.hasEnough(obj) || slices.ContainsFunc(s.disksFor(obj), willWrite)
}

// record enters a disk's new copy into the job's state. It counts as safe once that is committed.
func (s *saves) record(id model.ObjectID, d *disk) {
	at := copyAt{id, d.peer}
	s.pending[at] = true
	s.o.Copied(d.holder, id)
	s.o.log.Hold(func() { delete(s.pending, at) })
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
func (o *Owner) Unsaved(proc model.ProcID) (u Unsaved) {
	s := &o.copies.saves
	if !s.begun {
		return Unsaved{Want: 1}
	}
	u.Keepers, u.Want = s.keepers()
	u.InMemory = s.inMemory && len(s.wanted) > 0
	for _, id := range slices.AppendSeq(slices.Collect(maps.Keys(s.wanted)), maps.Keys(s.unclassified)) {
		obj := o.State.Object(id)
		if obj == nil || (proc != 0 && !o.State.MayHaveGiven(proc, id.Task())) || s.count(obj) >= u.Want {
			continue
		}
		if s.isWanted(id) || obj.Irreplaceable() {
			u.Objects++
			u.Bytes += obj.Value.Size
		}
	}
	for _, d := range s.logDisks() {
		if d.problem != "" {
			u.Problem = fmt.Sprintf("peer %s: %s", d.peer, d.problem)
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
		if p.hasCPU && !p.drains.Has(p.id) && !slices.Contains(have, p.id) {
			want++
		}
	}
	return have, min(max(want, 1), safeCopies)
}

// counts reports whether a peer is neither a client nor leaving. One that is out of reach counts for as
// long as the log waits for it.
func (s *saves) counts(id string) bool {
	g := s.o.g
	if id == g.cfg.Self {
		return !g.isClient() && !g.drains(id)
	}
	p := g.peers[id]
	return p.takesCopies() || (p == nil && s.hasLog(id))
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

func (s *saves) canSave(peer string) bool {
	d := s.disks[peer]
	return d != nil && d.state != diskNone && d.state != diskAway
}
