package raygo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/raygo/raygo/internal/ipc"
)

// Session is a program's connection to a peer. It has one job at a time.
//
// If the peer is lost, unfinished calls fail with ErrPeerDied, and so do refs whose values had not
// arrived. The session tries to reconnect for as long as Reconnect allows. New calls then run as a
// new job; a detached job that survived is continued instead, with all its refs, and gets again the
// calls and puts that it lacks. A private or embedded peer is started again.
//
// If a detached job gets out of reach while the peer stays, calls wait until the session has attached
// to it again. After Reconnect's time they fail with ErrNotKnownYet.
type Session struct {
	conf config
	now  atomic.Pointer[scope] // the scope for new calls

	base context.Context // what Init was given
	ctx  context.Context // ends when the session is over
	// over ends ctx, with the reason that Err returns.
	over context.CancelCauseFunc
	// keeper waits for the goroutine keep, which reconnects.
	keeper    sync.WaitGroup
	closeOnce sync.Once
	// jobEnded says that EndJob has ended the job, so that Close has nothing to wait for.
	jobEnded atomic.Bool
	stopPeer func() error // stops a peer that the session started; used by keep, then by end
	// ownSocket is the socket of the peer that stopPeer stops.
	ownSocket string
}

// JobID returns the session's job in hexadecimal. It changes if the session starts a new job after
// losing its peer.
func (s *Session) JobID() string { return s.now.Load().s.welcome.Job.String() }

// Peer returns the libp2p ID of the session's current or last peer.
func (s *Session) Peer() string { return s.now.Load().s.welcome.Peer }

// Done is closed when the session is over for good: it was closed, somebody ended its
// job, or its peer did not come back. Err then says which. The context that Main gives
// to the driver ends with it.
func (s *Session) Done() <-chan struct{} { return s.ctx.Done() }

// Err returns why the session is over, or nil if it is still open.
func (s *Session) Err() error { return context.Cause(s.ctx) }

// Close ends the session, and also its job unless that is detached. Slices that Get returned as
// views must not be used afterwards.
//
// In a detached job it first waits until the job's log has all that the session has submitted, and
// two peers have the program and the large values on their disks. If the log takes over ten seconds, the
// copies make no progress, or the peer dies meanwhile, it closes the session and returns an error.
// A client that has made a detached actor waits in the same way until a peer has its program.
func (s *Session) Close() error { return s.end(&ipc.Goodbye{State: ipc.JobFinished}) }

// end is Close, and says how the job ended.
func (s *Session) end(g *ipc.Goodbye) (err error) {
	s.closeOnce.Do(func() {
		s.over(ErrSessionClosed)
		s.keeper.Wait()
		a := s.now.Load().s
		if a.welcome.Detached && !s.jobEnded.Load() {
			err = a.confirm(g.State == ipc.JobStopped)
		} else if g.State != ipc.JobStopped && a.madeDetachedActor.Load() && a.failure() == nil {
			err = a.awaitSafety(false)
			if errors.Is(err, ErrPeerDied) { // Close does not fail either if the death was noticed earlier.
				say("%s", err)
				err = nil
			}
		}
		a.noteFiles(s.JobID())
		a.end(g)
		if s.stopPeer != nil {
			err = errors.Join(err, s.stopPeer())
		}
	})
	return err
}

// EndJob ends the session and its job, even a detached one. Unfinished tasks are cancelled, and all
// objects are freed.
func (s *Session) EndJob(ctx context.Context) error {
	var report ipc.CancelReport
	err := query(WithSession(ctx, s), &ipc.Query{Op: ipc.QueryCancel, ID: s.JobID()}, &report)
	if err != nil && !errors.Is(err, ErrSessionClosed) { // it may be over before the peer has said so
		return fmt.Errorf("end job %s: %w", s.JobID(), err)
	}
	s.jobEnded.Store(true)
	return s.Close()
}

// WithSession adds the session s to a context that came from elsewhere, such as that of a web
// request.
func WithSession(ctx context.Context, s *Session) context.Context {
	return context.WithValue(ctx, scopeKey{}, s)
}

// scope says who makes a call: the attachment and, in a worker, the task. A task's context carries
// its scope; a driver's carries its Session.
type scope struct {
	s    *attachment
	task *running // nil in a driver
	copy bool     // values are copied out of the store, never mapped
	// keepsCPU says that the waits are those of a goroutine in the background, beside which the task may work.
	keepsCPU bool
	// together is the size of all values of a GetAll that is in progress.
	together uint64

	// base is the scope's own context, if calls should survive its end; see follow.
	base context.Context
	// session ends when the session is over. It is set only for a driver of a detached job.
	session context.Context
}

// scopeOn returns the scope for the driver's calls through a.
func (s *Session) scopeOn(a *attachment) *scope {
	if !a.welcome.Detached {
		return &scope{s: a}
	}
	return &scope{s: a, base: s.base, session: s.ctx} // the job goes on without its driver
}

type scopeKey struct{}

// scopeOf returns what ctx carries. While a detached job is out of reach it waits, as long as ctx allows.
func scopeOf(ctx context.Context) (*scope, error) {
	sc, err := scopeNow(ctx)
	for err == nil && sc.session != nil && sc.s.suspended() {
		select {
		case <-sc.s.replaced:
			sc, err = scopeNow(ctx)
		case <-sc.session.Done():
			return sc, nil
		case <-ctx.Done():
			return sc, nil
		}
	}
	return sc, err
}

// scopeNow is scopeOf without waiting.
func scopeNow(ctx context.Context) (*scope, error) {
	if ctx == nil {
		return nil, ErrNoSession
	}
	switch v := ctx.Value(scopeKey{}).(type) {
	case *scope:
		return v, nil
	case *Session:
		if v != nil {
			return v.now.Load(), nil
		}
	}
	return nil, ErrNoSession
}

// connLimit bounds what a process has submitted and its peer has not read.
const connLimit = ipc.MaxUnread

// hello returns the first message of the handshake, which describes this process and the job it
// wants.
func (c *config) hello(role ipc.Role) (*ipc.Hello, error) {
	dir, _ := os.Getwd()
	h := &ipc.Hello{
		MapsRefs: true,
		Role:     role, PID: os.Getpid(), Program: filepath.Base(os.Args[0]), OS: runtime.GOOS, Arch: runtime.GOARCH,
		JobName: cmp.Or(c.jobName, filepath.Base(os.Args[0])), Functions: functionHashes(), LogToDriver: c.logToDriver,
		Detached: c.detached, Attach: c.attach, Binaries: c.binaries, Dir: dir, Cleanup: c.cleanup, Expire: c.expire,
		Waits: true, Overflow: true, Script: c.script,
	}
	if role != ipc.RoleDriver {
		h.Spool = true
		return h, nil
	}
	var err error
	if h.Binaries, err = c.allBinaries(); err != nil {
		return nil, err
	}
	if c.attach == "" { // an existing job keeps the settings of its first driver
		h.Args, h.Env = os.Args, c.environment(os.Environ())
		h.Env, h.Private = append(h.Env, ipc.PairsSetting), c.private
		if c.namespace != "" {
			h.Env = append(h.Env, ipc.NamespaceVariable+"="+c.namespace)
		}
		if c.packedDir != nil {
			h.WorkingDir = c.packedDir
		}
		h.Python = c.python
		err = h.CheckInvocation()
	}
	return h, err
}
