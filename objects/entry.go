package objects

import (
	"container/list"
	"crypto/sha256"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// State says where an object's bytes are.
type State uint8

// The states of an object.
const (
	Writing   State = iota + 1 // allocated, not sealed
	InMemory                   // sealed; a copy may be on disk too
	Spilled                    // on disk only
	Restoring                  // on its way back from disk
)

// String is the state's name in lists.
func (s State) String() string {
	switch s {
	case Writing:
		return "writing"
	case InMemory:
		return "in memory"
	case Spilled:
		return "spilled"
	case Restoring:
		return "restoring"
	}
	return "unknown"
}

// Info describes one object.
type Info struct {
	Size   uint64
	Pins   int
	State  State
	OnDisk bool   // a spill file has a copy
	CID    string // empty while it is not known
	// Edition tells these bytes from others that the store has had, or will have, under the same ID: a
	// task that runs again may give another result. It is never 0.
	Edition uint64
}

// entry is one object. Store.mu guards it.
type entry struct {
	id   model.ObjectID
	job  *job
	size uint64
	// edition is Info.Edition.
	edition uint64
	// ext is the object's range of the arena, in whole pages. Its Size is 0 while the object has
	// none.
	ext Extent
	// mapped says that ext is in the job's overflow. The object then costs no memory and is never
	// evicted, but goes through the same states.
	mapped bool
	state  State
	// pins counts the callers' pins. While there are any, the object is not evicted.
	pins int
	// busy counts the store's own uses: hashing, spilling, reading and restoring. While there are
	// any, the object is neither evicted nor removed.
	busy int
	// deleted says that the entry is to be removed once it is not pinned, busy or being written.
	deleted bool
	// copied says that this is a copy of another peer's object. Eviction drops it instead of
	// spilling it.
	copied bool
	// unevictable says that the object cannot be evicted, and is counted in table.committed: see recount.
	unevictable bool
	// tally is the sum of the table that has the object's size, or nil: see recountDisk.
	tally *int64
	// damaged says that the object's only copy is on disk, and has failed verification.
	damaged bool
	// written marks a complete draft that is not sealed yet. It may be spilled.
	written bool
	// growth is nil unless the arena has grown for ext.
	growth *growth

	manifest *Manifest     // nil until hashed
	name     string        // the manifest's CID; empty until somebody asked for it
	unwanted atomic.Bool   // mirrors deleted, so that a running hash can stop without mu
	hashing  chan struct{} // closed when the hash under way has ended; nil if none is
	disk     *location     // nil if no spill file has a copy
	waiters  []*pinWait    // admitted Pins that wait for the restore

	// unnamed is the object's place in table.unnamed, or nil.
	unnamed *list.Element
	// digests has the blocks that were hashed in the background so far. Only the hasher uses it.
	digests [][sha256.Size]byte

	list       *entryList // which eviction list it is in, if any
	prev, next *entry
}

// pages is the memory that the object needs, in bytes of whole pages.
func (e *entry) pages() int64 {
	if e.mapped {
		return 0
	}
	return int64(roundUp(e.size))
}

// extent is the object's range with its exact size.
func (e *entry) extent() Extent { return Extent{e.ext.Offset, e.size} }

// place returns the file that has the object's range, and its offset there.
func (e *entry) place() (*os.File, int64) {
	if o := e.job.overflow; e.mapped {
		return o.file, int64(o.inFile(e.ext).Offset)
	}
	return e.job.arena, int64(e.ext.Offset)
}

// readAt reads from the object's range. The entry is held.
func (e *entry) readAt(p []byte, off int64) (int, error) {
	f, at := e.place()
	return f.ReadAt(p, at+off)
}

// writeAt writes into the object's range. Small pages that are new are left to pwrite, which need not clear them
// first. The entry is held.
func (e *entry) writeAt(p []byte, off int64) (int, error) {
	if !e.mapped && e.makePages() && e.job.window.copy(e.job, e.ext.Offset+uint64(off), p) {
		return len(p), nil
	}
	f, at := e.place()
	return f.WriteAt(p, at+off)
}

// hold keeps an entry's bytes where they are while the store itself uses them. room.letGo ends
// that.
func (e *entry) hold() {
	e.busy++
	e.job.busy++
}

// location is an object's place on disk.
type location struct {
	file *spillFile
	off  int64
	sums checksums
}

// job is one job's arena and objects. Store.mu guards it.
type job struct {
	id    model.JobID
	arena *os.File
	// overflow is nil if the job has none.
	overflow *overflow
	// window is this process's own mapping of the arena.
	window  window
	ranges  *ranges
	entries map[model.ObjectID]*entry
	spill   *spillFile // takes the next spilled object; nil if none is open
	busy    int        // uses of the arena by the store itself

	// punches counts the holes that were begun in the arena. It changes only under punching, which is held for
	// reading while a huge page is made that includes retained memory. That page would fill a hole unseen.
	punches  atomic.Uint64
	punching sync.RWMutex

	// idle is the least retained memory that the job has had since the last trim. That much has gone unused
	// for the whole period, so the next trim returns it to the system.
	idle uint64

	// closed says that CloseJob was called. The arena is freed once busy is 0.
	closed bool

	// committed is this job's part of table.committed, in bytes.
	committed int64
	// allocs and pins are the job's calls that wait to be admitted, in order of arrival.
	allocs []*allocWait
	pins   []*pinWait
	// lastAdmitted is when an Alloc last left the front of allocs.
	lastAdmitted time.Time
}

// entryList is a list of sealed, unpinned objects in memory, least recently used first.
type entryList struct{ first, last *entry }

func (l *entryList) pushBack(e *entry) {
	e.list, e.prev, e.next = l, l.last, nil
	if l.last != nil {
		l.last.next = e
	} else {
		l.first = e
	}
	l.last = e
}

// unlist takes e out of its list, if it is in one.
func (e *entry) unlist() {
	l := e.list
	if l == nil {
		return
	}
	if e.prev != nil {
		e.prev.next = e.next
	} else {
		l.first = e.next
	}
	if e.next != nil {
		e.next.prev = e.prev
	} else {
		l.last = e.prev
	}
	e.list, e.prev, e.next = nil, nil, nil
}
