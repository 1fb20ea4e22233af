package history

import (
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// noteAwaits replaces what a running task waits for. The lock is held.
func (b *Book) noteAwaits(task model.TaskID, others []model.TaskID) {
	delete(b.awaits, task)
	if len(b.awaits) >= maxProgress {
		return
	}
	for _, other := range others[:min(len(others), ipc.MaxAwaits)] {
		b.awaits[task] = append(b.awaits[task], other.String())
	}
}

// Awaits are the tasks that a running one has said it waits for. The caller must not change them.
func (b *Book) Awaits(task model.TaskID) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.awaits[task]
}
