package conns

import (
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/sdk/ipc"
)

// Each result that is read alone takes a turn of the loop and wakes its caller, which costs about a tenth of a task of
// 1 ms. So while a worker has plenty of work, its results gather in the socket, where a crash cannot lose them.
const (
	// gatherMost bounds the pause. It is below the time after which the core takes a task for a long one.
	gatherMost = 3 * time.Millisecond
	// gatherAfter is how many small results in a row show that the worker's tasks ask nothing of the peer.
	gatherAfter = 8
	// smallResult is a size at which the results of one pause surely fit the socket.
	smallResult = 1 << 10
	// gatherAbove is the mean run time below which results come in batches by themselves.
	gatherAbove = 100 * time.Microsecond
)

// countResults keeps Proc.resultsInARow.
func (p *Proc) countResults(t ipc.Type, size int) {
	if t == ipc.TypeResult && size <= smallResult {
		p.resultsInARow = min(p.resultsInARow+1, gatherAfter)
	} else {
		p.resultsInARow = 0
	}
}

// gatherResults pauses while the worker runs up to half of the tasks that it was sent ahead.
func (p *Proc) gatherResults() {
	if p.resultsInARow < gatherAfter || p.conn.Buffered() {
		return
	}
	l := p.table.Loop
	l.Lock()
	tasks, mean := l.Core().WaitingAt(p.worker)
	l.Unlock()
	pause := min(gatherMost, time.Duration(tasks)*mean/2)
	if mean >= gatherAbove && pause >= 2*mean {
		beat.Sleep(l.Context(), pause)
	}
}
