package history

import (
	"time"

	raygo "github.com/raygo/raygo"
)

// Bounds of what is remembered for streams.
const (
	maxWaits     = 20_000
	maxTransfers = 20_000
)

// Wait is a time in which a running task waited for other tasks, and then for a CPU.
type Wait struct {
	Task       raygo.TaskID
	PID        int32
	Start, End int64 // Unix nanoseconds
}

// Transfer is an object that was brought here.
type Transfer struct {
	Object            raygo.ObjectID
	Bytes, Start, End int64
}

// Waited notes that a task waited from since, in Unix nanoseconds, until now.
func (b *Book) Waited(task raygo.TaskID, pid int, since int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waits.add(Wait{Task: task, PID: int32(pid), Start: since, End: time.Now().UnixNano()})
}

// Brought notes an object that came here from another peer.
func (b *Book) Brought(id raygo.ObjectID, bytes uint64, since time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	start := since.UnixNano()
	for _, t := range b.transfers.backward() {
		if t.End < start {
			break
		}
		if t.Object == id { // another caller has recorded the same transfer
			return
		}
	}
	b.transfers.add(Transfer{Object: id, Bytes: int64(bytes), Start: start, End: time.Now().UnixNano()})
}
