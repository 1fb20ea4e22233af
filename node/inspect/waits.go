package inspect

import (
	"time"

	raygo "github.com/raygo/raygo"
)

// Bounds of what is remembered for streams.
const (
	maxWaits     = 20_000
	maxTransfers = 20_000
)

// waited is a time in which a task waited for others, and then for a CPU, in its run.
type waited struct {
	task       raygo.TaskID
	pid        int32
	start, end int64 // Unix nanoseconds
}

// transfer is an object that was brought here.
type transfer struct {
	object            raygo.ObjectID
	bytes, start, end int64
}

// Waited notes that a task waited from since, in Unix nanoseconds, until now.
func (b *Book) Waited(task raygo.TaskID, pid int, since int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waits.add(waited{task: task, pid: int32(pid), start: since, end: time.Now().UnixNano()})
}

// Brought notes an object that came here from another peer.
func (b *Book) Brought(id raygo.ObjectID, bytes uint64, since time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	start := since.UnixNano()
	for _, t := range b.transfers.backward() {
		if t.end < start {
			break
		}
		if t.object == id { // others waited for it, too
			return
		}
	}
	b.transfers.add(transfer{object: id, bytes: int64(bytes), start: start, end: time.Now().UnixNano()})
}
