package raygo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// attachment is a process's connection to a peer, with the job state that depends on it. A session
// has one at a time. Its refs, classes and arena are lost with the peer.
//
// These terms are used throughout the package:
//   - A frame is one message on the connection. Package ipc describes them: Submit, Want, Ready and
//     so on.
//   - A class is a function together with its options. It is sent once, and calls give its number.
//   - The job's owner is the peer that keeps the state of the job's tasks and objects.
//   - A hold is a counted reference that keeps an object alive for this process. A call, a Put or a
//     Borrow frame takes one, and a Release frame gives it up.
//   - A stored value is pinned while the peer must leave it in its place in the arena.
//   - A view is a slice that points into the arena instead of the heap.
type attachment struct {
	*lasting

	conn    *ipc.Conn
	welcome *ipc.Welcome // the peer's answer in the handshake: the job, this process's ID, and limits
	arena   *arena       // the shared memory with the job's large values
	out     outbox       // batches the frames to the peer
	pump    pump         // decides which goroutine reads the connection
	release releases     // gathers the IDs of dropped refs, to be sent to the peer
	overdue overdue      // warns about Gets that take long
	worker  *worker      // nil in a driver
	conf    config

	// followers cancel calls when the contexts that they were made with end.
	followers followers

	// firstProc is the process ID that the driver had in its first attachment to the job. It is 0 in that
	// first attachment.
	firstProc model.ProcID

	ctx      context.Context // ends with the attachment
	cancel   context.CancelCauseFunc
	replaced chan struct{} // closed when its session has the next attachment
	// routines counts the background goroutines, for which end waits.
	routines  sync.WaitGroup
	closeOnce sync.Once
	seq       atomic.Uint64 // the number of the next call or Put: see nextTask
	requests  atomic.Uint32 // the number of the last question in asks

	// summary is the line that the job has for the program's end: see ipc.Log.Summary.
	summary atomic.Pointer[string]

	// These are the limits that the peer has set (limits.go). While halted is set, all calls wait. full
	// lists the actors whose mailboxes are full, so that calls of them wait. A value of more than inline
	// bytes goes into the object store, and not into a frame.
	halted atomic.Bool
	inline atomic.Uint32
	full   atomic.Pointer[[]model.TaskID]

	classes classTable
	journal *journal // nil unless it is a driver of a detached job

	mu      sync.Mutex // guards everything below; nothing is called while it is held
	table   table      // the objects that this process knows
	streams map[model.TaskID]*streamCore
	// mappedBytes counts the bytes that Get has mapped, and views has the mappings that do not end with a task.
	mappedBytes int64
	views       map[*mapping]loan
	// touched says that refs were made since gcPrompter last checked.
	touched bool
	allocs  map[model.ObjectID]*allocWait // requests for room in the arena that wait for their answer
	asks    map[uint32]*ask               // questions to the peer that wait for their answer, by number
	callers []*waiter                     // goroutines that wait to make a call
	waits   []*waitSet                    // kept from recent calls of Wait, for reuse
	dead    error                         // why the attachment has ended; nil while it works, and set only once
	parked  map[*waiter]struct{}          // parked waiters, woken if the attachment fails
}

// lasting is the state that a session keeps when it reconnects. All its attachments share it.
type lasting struct {
	last    atomic.Pointer[attachment] // the session's latest attachment
	hints   hints
	ballast []byte // see ballastSize

	// beganJob says that this process created a detached job, and did not attach to an existing
	// one.
	beganJob bool
	// madeDetachedActor says that the program may be needed after this process has ended.
	madeDetachedActor atomic.Bool
}

// ballastSize is the size of an unused allocation that makes garbage collections rarer. It is never
// touched, so it takes no physical memory.
const ballastSize = 16 << 20

// attach does the handshake with a peer over conn. kept is the session's state from an earlier
// attachment, or nil.
func attach(ctx context.Context, conn *ipc.Conn, role ipc.Role, conf config, kept *lasting) (*attachment, error) {
	hello, err := conf.hello(role)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	w, file, err := conn.Handshake(ctx, hello)
	if err != nil {
		_ = conn.Close()
		if f, ok := errors.AsType[*model.Failure](err); ok {
			return nil, fmt.Errorf("attach to the peer: %w", errorOf(f))
		}
		return nil, fmt.Errorf("attach to the peer: %w", err)
	}
	s := &attachment{
		conn: conn, welcome: w, conf: conf, arena: newArena(file, conn.Overflow(), w.ArenaSize),
		table:   table{job: w.Job, proc: w.Proc, chunks: map[uint32]*chunk{}, other: map[model.ObjectID]*entry{}},
		classes: classTable{byKey: map[string]*class{}},
		views:   map[*mapping]loan{},
		streams: map[model.TaskID]*streamCore{}, allocs: map[model.ObjectID]*allocWait{},
		asks: map[uint32]*ask{}, parked: map[*waiter]struct{}{}, lasting: kept, replaced: make(chan struct{}),
	}
	if kept == nil {
		s.lasting = &lasting{beganJob: conf.detached}
		if !conf.inside {
			s.lasting.ballast = make([]byte, ballastSize)
		}
	}
	if role == ipc.RoleWorker {
		s.worker = newWorker(s)
	}
	earlier := s.last.Load()
	s.seq.Store(uint64(w.FirstSeq))
	s.continueAfter(earlier)
	s.inline.Store(model.InlineLimit)
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	s.out.init(conn)
	s.pump.init()
	s.release.init()
	s.overdue.to = os.Stderr
	if role == ipc.RoleDriver && w.Detached {
		s.journal = &journal{first: w.Proc}
		s.sendContinue(ipc.Continue{First: w.Proc})
	}
	s.routines.Go(s.watch)
	s.routines.Go(func() { s.out.run(s.ctx.Done()) })
	s.routines.Go(s.releaseLoop)
	if s.firstProc == 0 {
		s.last.Store(s)
	} else if err := s.takeOver(ctx, earlier); err != nil {
		s.end(&ipc.Goodbye{State: ipc.JobFailed})
		return nil, fmt.Errorf("send again what job %s lacks: %w", w.Job, err)
	}
	sessions.Lock()
	setOpenSessions(append(sessions.open, s))
	sessions.Unlock()
	return s, nil
}

// How long a driver that leaves a detached job waits for its log. After a signal it must be quick.
const (
	confirmWait    = 10 * time.Second
	confirmHurried = time.Second
)

// confirm waits until a detached job has all that this driver has sent, and can keep it without the
// driver. Any answer from the job's owner proves that its log has the earlier calls. To get one,
// confirm cancels a task that does not exist. hurried shortens the waits, after a signal.
func (s *attachment) confirm(hurried bool) error {
	if s.suspended() {
		return fmt.Errorf("leave job %s: its last calls may be lost: %w", s.welcome.Job, s.failure())
	}
	if s.failure() != nil {
		return nil // the program has been told, by its calls and by Session.Err
	}
	s.followers.cancelExpired()
	wait := confirmWait
	if hurried {
		wait = confirmHurried
	}
	ctx, cancel := context.WithTimeout(context.Background(), wait)
	defer cancel()
	_, err := s.ask(ctx, func(n uint32) []byte {
		return ipc.AppendCancel(nil, ipc.CancelRequest{Request: n, Task: s.nextTask()})
	})
	if errors.Is(err, ErrGetTimeout) || errors.Is(err, ErrPeerDied) {
		return fmt.Errorf("leave job %s: its last calls may be lost, see raygo list tasks: %w", s.welcome.Job, err)
	}
	if err != nil {
		return nil // the job has ended
	}
	s.releaseAll() // what nobody will ask for need not be saved
	return s.awaitSafety(hurried)
}

// releaseAll sends the pending releases, and gives up the streams and refs that a detached job
// would otherwise keep after this process has ended.
func (s *attachment) releaseAll() {
	s.sendReleases()
	s.closeStreams()
	if s.beganJob {
		s.releaseUnnamed()
	}
}

// end sends g, which tells the peer how the job ended, closes the connection and waits for the
// background goroutines. A second call does nothing.
func (s *attachment) end(g *ipc.Goodbye) {
	s.closeOnce.Do(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		defer cancel()
		s.releaseAll()
		_, _ = s.out.append(ipc.AppendBody(nil, ipc.TypeGoodbye, g)) // fails only if the peer is gone
		_ = s.out.flush()
		_ = s.conn.Drain(ctx)
		s.fail(ErrSessionClosed)
		_ = s.conn.Close()
		s.pump.stop()
		s.overdue.stop()
		s.routines.Wait()
		setStatusLine("")
		s.showSummary()
		sessions.Lock()
		setOpenSessions(slices.DeleteFunc(sessions.open, func(x *attachment) bool { return x == s }))
		sessions.Unlock()
		s.arena.close(s.failure())
	})
}

// fail ends the attachment and wakes all waiters. Every ref whose value has not arrived fails with
// err.
func (s *attachment) fail(err error) {
	s.mu.Lock()
	if s.dead == nil {
		s.dead = err
		s.loseAll()
	}
	err = s.dead
	for w := range s.parked {
		w.wake()
	}
	if s.worker != nil {
		for _, r := range s.worker.begun() {
			defer r.cancel(err)
		}
	}
	s.mu.Unlock()
	s.cancel(err)
}

// loseAll fails the objects and streams whose values only the peer had. s.mu is held.
func (s *attachment) loseAll() {
	for _, view := range s.views { // The peer may give their memory to other values.
		view.end()
	}
	lost := s.lostOutcome()
	for e := range s.table.all() {
		o := e.out.Load()
		if o == nil || o.kind == ipc.ValueElsewhere || o.kind == ipc.ValueStored {
			s.resolve(e, lost)
		}
	}
	for _, st := range s.streams {
		if !st.ended {
			st.ended, st.failure = true, lost
		}
		st.fire()
	}
}

// lostOutcome is the outcome of an object that was lost with the attachment. s.mu is held.
func (s *attachment) lostOutcome() *outcome { return &outcome{kind: ipc.ValueFailed, err: s.dead} }

// failure is why the attachment ended, nil while it has not.
func (s *attachment) failure() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.dead
}

// refuse returns the error for a ref or a stream that is used in s, but belongs to the attachment home.
func (s *attachment) refuse(home *attachment) error {
	// Refs move to a session's next attachment before its calls do. A call that began in the lost one
	// meanwhile must end as all of its calls do, so that it is waited for or tried again like them.
	if err := cmp.Or(home.failure(), s.failure()); err != nil {
		return err
	}
	return errors.New("it belongs to another session")
}

// nextTask draws the ID of the next call or Put.
func (s *attachment) nextTask() model.TaskID {
	return model.NumberedTask(s.welcome.Job, s.welcome.Proc, s.seq.Add(1)-1)
}
