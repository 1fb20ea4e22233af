// Package probe inspects a running worker: it requests its stacks or a profile, and relays its debugger. All three
// use the worker's connection to its peer, so a worker opens no port.
package probe

import (
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/platform"
)

// Worker is a peer's view into one worker process. A worker is not trusted: whatever it sends, a Worker
// keeps a bounded amount and blocks nobody.
type Worker struct {
	conn   *ipc.Conn
	counts *Counts
	dump   *net.UnixConn // our end of the socket that ipc.Stack describes; may be nil
	// theirs is the worker's end of that socket, which stays open here until the Welcome is sent.
	theirs *os.File
	// turn is a lock that is held while the stacks are asked for.
	turn   chan struct{}
	stacks chan ipc.Stack // the last answer
	// profiling is held while a profile is taken, and profiles has the answer.
	profiling sync.Mutex
	profiles  chan *ipc.Profile
	// mayAskLoading is false while that question is open, and for a worker that does not know it. isLoading is the last
	// answer.
	mayAskLoading, isLoading atomic.Bool

	mu       sync.Mutex
	debugger debugger
	// closed says that Close has taken the debugger's output out of counts.
	closed bool
}

// New prepares to look into the worker at conn, which has not been welcomed yet. dumps is its
// Hello.Dumps. Call Welcomed after the Welcome, and Close when the worker has ended.
func New(conn *ipc.Conn, dumps bool, counts *Counts) (*Worker, error) {
	w := &Worker{conn: conn, counts: counts, turn: make(chan struct{}, 1), stacks: make(chan ipc.Stack, 1)}
	w.profiles = make(chan *ipc.Profile, 1)
	w.debugger.changed = make(chan struct{})
	if !dumps {
		return w, nil
	}
	var err error
	w.dump, w.theirs, err = platform.SocketPair()
	if err != nil {
		return nil, fmt.Errorf("make a socket for the worker's stacks: %w", err)
	}
	conn.PassWithWelcome(w.theirs)
	return w, nil
}

// Welcomed closes the descriptor that the worker has by now.
func (w *Worker) Welcomed() { _ = w.theirs.Close() }

// Close frees what New made. A nil Worker has nothing.
func (w *Worker) Close() {
	if w == nil {
		return
	}
	w.takeProfile(&ipc.Profile{Error: profileEnded})
	if w.dump != nil {
		_ = w.dump.Close()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.closed { // a terminal may still read the end of the output, which goes with the Worker
		w.closed = true
		w.counts.kept.Add(-int64(len(w.debugger.output)))
	}
}

// Handle takes a frame of TypeStack or TypeDebug.
func (w *Worker) Handle(t ipc.Type, payload []byte) error {
	if t == ipc.TypeDebug {
		var d ipc.Debug
		if err := ipc.Unmarshal(payload, &d); err != nil {
			return err
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		had := len(w.debugger.output)
		w.counts.outputCut.Add(int64(w.debugger.add(&d)))
		if !w.closed {
			w.counts.kept.Add(int64(len(w.debugger.output) - had))
		}
		return nil
	}
	var s ipc.Stack
	if err := ipc.Unmarshal(payload, &s); err != nil {
		return err
	}
	if s.AsksLoading {
		w.isLoading.Store(s.IsLoading)
		w.mayAskLoading.Store(true)
		return nil
	}
	if s.Profile != nil {
		w.takeProfile(s.Profile)
		return nil
	}
	s.Task, s.Text = cut(s.Task, maxLabel), w.counts.cutStack(s.Text)
	select {
	case w.stacks <- s:
	default: // nobody asked
	}
	return nil
}
