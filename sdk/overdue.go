package raygo

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// fetchWarn is how long a Get waits for a value that should exist before it warns.
const fetchWarn = time.Minute

// overdue warns once about each Get that waits for fetchWarn.
//
// All Gets share one timer, and it stays set when they return. Setting a timer wakes another thread,
// and that cost a tenth of a Get from an idle peer.
type overdue struct {
	to io.Writer

	mu    sync.Mutex // guards gets and timer
	gets  map[*waiter]awaited
	timer *time.Timer // nil while it is not set
}

// awaited is what a Get waits for, and when it is due.
type awaited struct {
	id  model.ObjectID
	due time.Time
}

// begin notes that w starts to wait for id. The caller must call end.
func (o *overdue) begin(w *waiter, id model.ObjectID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.gets == nil {
		o.gets = map[*waiter]awaited{}
	}
	o.gets[w] = awaited{id, time.Now().Add(fetchWarn)}
	if o.timer == nil {
		o.timer = time.AfterFunc(fetchWarn, o.warn)
	}
}

func (o *overdue) end(w *waiter) {
	o.mu.Lock()
	defer o.mu.Unlock()
	delete(o.gets, w)
}

// warn writes without the lock, so that a full pipe does not hold up other Gets.
func (o *overdue) warn() {
	for _, id := range o.takeDue() {
		fmt.Fprintf(o.to, "raygo: get %s: no value after %s; it may be lost\n", id, fetchWarn)
	}
}

// takeDue forgets and returns the Gets that are due, and sets the timer for the next one.
func (o *overdue) takeDue() (due []model.ObjectID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	now, next := time.Now(), fetchWarn
	for w, get := range o.gets {
		if left := get.due.Sub(now); left > 0 {
			next = min(next, left)
			continue
		}
		due = append(due, get.id)
		delete(o.gets, w)
	}
	o.timer = nil
	if len(o.gets) > 0 {
		o.timer = time.AfterFunc(next, o.warn)
	}
	return due
}

// stop lets go of the timer, which would keep a closed session in memory.
func (o *overdue) stop() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.timer != nil {
		o.timer.Stop()
		o.timer = nil
	}
}
