package job

import (
	"cmp"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// These limit the tries to fetch an object whose holders are alive but cannot be reached.
const (
	// MaxFetches is the number of tries after which the task or process that needs the object
	// fails.
	MaxFetches = 10
	// FetchesBeforeRemake is the number of tries after which the object is made again, if it
	// can be.
	FetchesBeforeRemake = 3
	// FetchBackoff is the wait before the second try. It doubles each time, up to FetchBackoffMax.
	FetchBackoff    = 100 * time.Millisecond
	FetchBackoffMax = 5 * time.Second
)

// Copies says where the bytes of a stored object are.
type Copies struct {
	// Holders are the peers, and the disks (see DiskOf), that have the bytes. The object is lost if
	// there is none. State.copiesAt is the reverse index.
	Holders []string

	// Keepers are those of the Holders that do not drop their copy when memory is short.
	Keepers []string

	// Maker is the peer that made the bytes most recently.
	Maker string

	// CID is the content hash of the bytes, or "" until a holder has reported it. It is cleared
	// when the object is made again.
	CID string

	// Wanted is the number of Keepers that the object should have, as Replicate has set it.
	Wanted int

	// Unreached counts the failed fetches by processes, in a row, that did not show any holder to
	// lack the object. See MaxFetches.
	Unreached uint32

	// WithOwner says that the last copy was lost with a former owner of the job. It decides which
	// failure a reader gets.
	WithOwner bool

	// Freed says that the bytes were deleted because nobody needed them. To make them again then
	// does not count against MaxRetries.
	Freed bool

	// Retained is what this object adds to Progress.Retained: its size if the bytes are kept only
	// for lineage, and otherwise 0.
	Retained uint64

	// reader is the last task that took the value as an argument. It is a hint for the owner, and not logged.
	reader model.TaskID

	// digest is that of a generator's item, or 0: see digest.go. A snapshot does not keep it.
	digest uint64
}

// Reader returns an unfinished task that has an object among its arguments, if one is known. The object may be nil.
func (o *Object) Reader() *Task {
	switch {
	case o == nil:
	case len(o.dependents) > 0:
		return o.job.Task(o.dependents[len(o.dependents)-1].ID)
	case o.Copies != nil:
		return o.job.Task(o.Copies.reader)
	}
	return nil
}

func (o *Object) noteReader(t *Task) {
	if o.Copies != nil && msg.IsMedium(o.Value.Size) {
		o.Copies.reader = t.ID
	}
}

// copies returns o.Copies, and makes it first if it is nil.
func (o *Object) copies() *Copies {
	if o.Copies == nil {
		o.Copies = &Copies{}
	}
	return o.Copies
}

// HasBytes reports whether the value is of the kind that lies in an object store under the object's own
// ID, even if every copy is lost. A memoized result is stored under another object's ID.
func (o *Object) HasBytes() bool { return o.Value.Kind == msg.Stored && o.Value.Store == o.ID }

// Bytes returns the object under whose ID this one's value is stored: itself, or the original of a
// memoized result. It returns nil if the value is not stored or that record is gone.
func (o *Object) Bytes() *Object {
	switch {
	case o.Value.Kind != msg.Stored:
		return nil
	case o.Value.Store == o.ID:
		return o
	}
	return o.job.Object(o.Value.Store)
}

// Holders are the peers that have a copy. The slice is valid until the next entry.
func (o *Object) Holders() []string {
	if o.Copies == nil {
		return nil
	}
	return o.Copies.Holders
}

// IsAt reports whether a peer has a copy.
func (o *Object) IsAt(peer string) bool { return slices.Contains(o.Holders(), peer) }

// Lost reports whether the object is stored and nobody has a copy.
func (o *Object) Lost() bool { return o.HasBytes() && len(o.Holders()) == 0 }

// onlyAtOwner reports whether the owner is the only holder. Only then are the bytes surely there,
// because a store may drop a copy that others have too, and says so only afterwards.
func (o *Object) onlyAtOwner() bool { return len(o.Holders()) == 1 && o.IsAt(o.job.Owner) }

// Source tells others how to fetch the object.
func (o *Object) Source() msg.Source {
	src := msg.Source{Object: o.ID, Size: o.Value.Size, Format: o.Value.Format}
	if c := o.Copies; c != nil {
		src.CID, src.Holders = c.CID, o.appendServers(make([]string, 0, len(c.Holders)))
		if len(src.Holders) > 0 {
			src.Made = c.CID != "" && src.Holders[0] == c.Maker
			src.Orphaned = c.CID == "" && src.Holders[0] != c.Maker
		}
	}
	return src
}

// madeAt notes where the bytes of a new value are.
func (o *Object) madeAt(peer string) {
	c := o.copies()
	c.Maker, c.Freed = peer, false
	c.CID = "" // a function may give other bytes each time
	o.addCopy(c.Maker, true)
}

// addCopy records that a holder has the bytes. keeps says that it will not evict them.
func (o *Object) addCopy(peer string, keeps bool) {
	c := o.copies()
	if !o.IsAt(peer) {
		c.Holders = append(c.Holders, peer)
		o.job.listCopy(o, peer)
	}
	if keeps && !slices.Contains(c.Keepers, peer) {
		c.Keepers = append(c.Keepers, peer)
	}
	o.job.emit(Moved{o})
}

func (o *Object) dropCopy(peer string) {
	if c := o.Copies; c != nil {
		c.Holders, c.Keepers = without(c.Holders, peer), without(c.Keepers, peer)
		o.job.unlistCopy(o, peer)
		if len(c.Holders) == 0 {
			o.job.setbacks++
		}
		o.job.emit(Dropped{peer, o})
	}
}

// Setbacks is a number that rises whenever a task may have lost an argument: see [Task.LacksArgs].
func (s *State) Setbacks() uint64 { return s.setbacks }

func (s *State) listCopy(o *Object, peer string) {
	if s.copiesAt[peer] == nil {
		s.copiesAt[peer] = map[model.ObjectID]*Object{}
	}
	s.copiesAt[peer][o.ID] = o
}

func (s *State) unlistCopy(o *Object, peer string) {
	delete(s.copiesAt[peer], o.ID)
	if len(s.copiesAt[peer]) == 0 {
		delete(s.copiesAt, peer)
	}
}

// freeBytes has all copies deleted.
func (o *Object) freeBytes() {
	c := o.Copies
	if c == nil {
		return
	}
	for _, peer := range c.Holders {
		o.job.unlistCopy(o, peer)
		o.job.emit(Free{peer, o.ID})
	}
	c.Holders, c.Keepers = nil, nil
	o.job.setbacks++
	o.job.emit(Moved{o})
}

// discard has the peer from delete the stored values of a report that does not count. A value is kept
// instead if its object is lost and has the same size.
func (s *State) discard(from string, task model.TaskID, outs ...msg.Outcome) {
	for i := range outs {
		id, v := task.Object(outs[i].Index), &outs[i].Value
		switch o := s.Object(id); {
		case v.Kind != msg.Stored:
		case o != nil && o.Lost() && o.Value.Size == v.Size:
			o.madeAt(from)
		case o == nil || !o.IsAt(from):
			s.emit(Free{from, id})
		}
	}
}

func (e *Copy) apply(s *State) {
	if o := s.Object(e.Object); o != nil && o.HasBytes() {
		o.addCopy(e.Peer, e.Keeps)
	} else {
		s.emit(Free{e.Peer, e.Object})
	}
}

func (e *Drop) apply(s *State) {
	if o := s.Object(e.Object); o != nil {
		o.dropCopy(e.Peer)
	}
}

func (e *Damage) apply(s *State) {
	o := s.Object(e.Object)
	if o == nil || o.Value.Kind != msg.Stored {
		return
	}
	o.dropCopy(s.Owner)
	if !o.HasBytes() || o.Lost() && s.lineage[o.ID.Task()] == nil {
		o.set(msg.Fail(cmp.Or(e.Failure, o.loss("the bytes of object %s are gone", o.ID))))
	}
}

func (e *Name) apply(s *State) {
	o := s.Object(e.Object)
	if o != nil && o.HasBytes() && (e.Peer == s.Owner || o.IsAt(e.Peer) && o.Copies.CID == "") {
		o.copies().CID = e.CID
	}
}

func (e *Replicate) apply(s *State) {
	if o := s.Object(e.Object); o != nil && o.Bytes() != nil {
		o.Bytes().copies().Wanted = e.Copies
	}
}

// deny drops the given peers as holders, because they told the peer from that they lack the object. It
// reports whether the job has learnt something, or the object is lost, so that another try will differ.
// A holder may have fetched the object again since, so it is told to delete it. About the owner's copy
// only the owner is believed.
func (o *Object) deny(from string, peers []string) (news bool) {
	if o.Value.Kind != msg.Stored {
		return true
	}
	s := o.job
	o = cmp.Or(o.Bytes(), o)
	for _, peer := range peers {
		if !o.IsAt(peer) || peer == s.Owner && from != s.Owner {
			continue
		}
		news = true
		if peer != s.Owner {
			if o.Copies.Maker == peer {
				s.emit(Denied{peer})
			}
			s.emit(Free{peer, o.ID})
		}
		o.dropCopy(peer)
	}
	return news || o.Lost()
}

// freeToRemake frees the bytes of those objects that can be made again, and reports whether there was one. It
// is for objects whose holders are out of reach, which then count as lost.
func (s *State) freeToRemake(ids ...model.ObjectID) (some bool) {
	for _, id := range ids {
		if o := s.Object(id); o != nil && o.Bytes() != nil && o.Bytes().whyLost() == nil {
			o.Bytes().freeBytes()
			some = true
		}
	}
	return some
}

// fetchFailed handles arguments that the task's executor could not fetch: see msg.ArgsFailed. A try
// counts against MaxFetches only if it has told the job nothing new about who holds them.
func (t *Task) fetchFailed(from string, ids []model.ObjectID, denied []string, why *model.Failure) {
	news := false
	for i, id := range ids {
		peers := denied // more peers than objects: each denies all
		if len(denied) <= len(ids) {
			peers = denied[min(i, len(denied)):min(i+1, len(denied))]
		}
		if o := t.job.Object(id); o == nil || o.deny(from, peers) {
			news = true
		}
	}
	if news {
		t.awaitArgs()
		return
	}
	t.Fetches++
	switch {
	case t.Fetches > MaxFetches:
		t.fail(why)
	case t.Fetches > FetchesBeforeRemake && t.job.freeToRemake(ids...):
		t.awaitArgs()
	default: // the holders will be reached, or turn out to be dead
		t.job.emit(Retry{t, FetchBackoff, FetchBackoffMax, t.Fetches})
	}
}

func (e *FetchLost) apply(s *State) {
	o, p := s.Object(e.Object), s.procs[e.Proc]
	if o == nil || p == nil {
		return
	}
	c, w := o.copies(), Waiter{e.Proc, e.Mode}
	if !o.deny(p.Peer, e.Denied) {
		c.Unreached++
		unreadable := e.Unreadable && o.onlyAtOwner()
		switch {
		case (unreadable || c.Unreached > FetchesBeforeRemake) && s.freeToRemake(o.ID):
		case unreadable || c.Unreached > MaxFetches:
			c.Unreached = 0
			s.refuse(w, o.ID, msg.Fail(cmp.Or(e.Failure, o.loss(
				"object %s could not be fetched from the peers that have it; a retry may succeed", o.ID))))
			return
		default:
			o.addWaiter(w)
			s.emit(Unreached{o})
			return
		}
	}
	c.Unreached = 0
	o.want(w)
}

func (e *Remind) apply(s *State) {
	if o := s.Object(e.Object); o != nil && o.Value.Kind != msg.None {
		o.tell()
	}
}
