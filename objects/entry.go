package objects

import (
	"os"
	"sync/atomic"

	"github.com/raygo/raygo"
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
}

// entry is one object. Store.mu guards it.
type entry struct {
	id      raygo.ObjectID
	job     *job
	size    uint64
	ext     Extent // whole pages; Size 0 when it has no range
	state   State
	pins    int
	busy    int  // uses by the store itself: hashing, spilling, reading, restoring
	deleted bool // removed once it is not pinned, busy or being written
	copied  bool // another peer has it too: dropped, never spilled
	fixed   bool // counted in committed: see recount
	damaged bool // its only copy is on disk and failed verification
	written bool // a complete draft, which may be spilled
	cold    bool // its range was not touched before it was handed out

	manifest *Manifest     // nil until hashed
	name     string        // the manifest's CID; empty until somebody asked for it
	unwanted atomic.Bool   // mirrors deleted, so that a running hash can stop without mu
	hashing  chan struct{} // closed when the hash under way has ended; nil if none is
	disk     *location     // nil if no spill file has a copy
	waiters  []*pinWait    // admitted Pins that wait for the restore

	list       *entryList // which eviction list it is in, if any
	prev, next *entry
}

// pages is the object's size in bytes, rounded up to whole pages.
func (e *entry) pages() int64 { return int64(roundUp(e.size)) }

// extent is the object's range with its exact size.
func (e *entry) extent() Extent { return Extent{e.ext.Offset, e.size} }

// hold keeps an entry's bytes where they are while the store itself uses them.
func (e *entry) hold() {
	e.busy++
	e.job.busy++
}

// location is an object's place on disk.
type location struct {
	file *spillFile
	off  int64
}

// job is one job's arena and objects. Store.mu guards it.
type job struct {
	id      raygo.JobID
	arena   *os.File
	window  window
	ranges  *ranges
	entries map[raygo.ObjectID]*entry
	spill   *spillFile // takes the next spilled object; nil if none is open
	busy    int        // uses of the arena by the store itself

	// idle is the least retained memory that the job has had since the last trim. That much has gone unused
	// for the whole period, so the next trim returns it to the system.
	idle uint64

	closed bool

	committed int64 // its part of table.committed
	allocs    []*allocWait
	pins      []*pinWait // allocs and pins wait to be admitted, in order of arrival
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
