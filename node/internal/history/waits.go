package history

import (
	"cmp"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// Bounds of what is remembered for streams.
const (
	maxWaits     = 20_000
	maxTransfers = 20_000
)

// Wait is a time in which a running task waited for other tasks, and then for a CPU.
type Wait struct {
	Task       model.TaskID
	PID        int32
	Start, End int64 // Unix nanoseconds
}

// Transfer is an object that was brought here.
type Transfer struct {
	Object            model.ObjectID
	Bytes, Start, End int64
	// From is the peer that was asked first. Task is the task that needed the object, or zero.
	From string
	Task model.TaskID
}

// Waited notes that a task waited from since, in Unix nanoseconds, until now.
func (b *Book) Waited(task model.TaskID, pid int, since int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waits.add(Wait{Task: task, PID: int32(pid), Start: since, End: time.Now().UnixNano()})
}

// Bringing notes that an object is on its way from another peer. awaited is false for a spare copy. Call end with the
// object's size, or with 0 if it has not come.
func (b *Book) Bringing(id model.ObjectID, from string, task model.TaskID, awaited bool) (end func(bytes uint64)) {
	t := Transfer{Object: id, From: from, Task: task, Start: time.Now().UnixNano()}
	account := func(int64) {}
	if awaited {
		account = b.Accounts.Transfer(id.Job(), from)
	}
	return func(bytes uint64) {
		t.Bytes, t.End = int64(bytes), time.Now().UnixNano()
		account(b.addTransfer(&t))
	}
}

// addTransfer records a transfer, and returns its bytes unless another caller has recorded it already.
func (b *Book) addTransfer(t *Transfer) int64 {
	if t.Bytes == 0 {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, other := range b.transfers.latest.backward() {
		if other.End < t.Start {
			break
		}
		if other.Object == t.Object {
			other.Start = min(other.Start, t.Start)
			return 0
		}
	}
	b.transfers.add(*t)
	return t.Bytes
}

// FetchedFor returns the time from the start of the first transfer for a task to the end of the last, and their bytes.
func (b *Book) FetchedFor(task model.TaskID) (took time.Duration, bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	var start, end int64
	b.transfers.each(func(t *Transfer) {
		if t.Task == task {
			start, end, bytes = min(cmp.Or(start, t.Start), t.Start), max(end, t.End), bytes+t.Bytes
		}
	})
	return time.Duration(end - start), bytes
}
