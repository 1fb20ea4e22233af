package raygo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/ipc"
)

// Timing of reconnection.
const (
	reconnectWait = 5 * time.Minute       // in all, unless Reconnect says otherwise
	firstRedial   = 50 * time.Millisecond // first pause between attempts
	maxRedial     = 2 * time.Second       // longest pause
	attachTimeout = 30 * time.Second      // limit of one attempt
	refusedFor    = 20 * time.Second      // retry refusals this long: a detached job may be changing owner
)

// joinOrOpen joins the job of the task that has started this process, if there is one and it has this program's
// functions. Any other program begins a job of its own, as does one that has chosen its peer.
func joinOrOpen(ctx context.Context, conf config) (*Session, error) {
	socket := os.Getenv(ipc.JobSocketVariable)
	address := cmp.Or(conf.address, os.Getenv(AddressEnv), autoAddress)
	choosesPeer := address != autoAddress || conf.conn != nil || conf.dialer != nil || conf.own != nil
	choosesJob := conf.detached || conf.attach != ""
	if socket != "" && !choosesPeer && !choosesJob {
		child := conf
		child.address = "unix://" + socket
		child.pythonDir = "" // the job has its bundle
		if s, err := openSession(ctx, child); !errors.Is(err, ErrRefused) {
			return s, err
		}
	}
	return openSession(ctx, conf)
}

// openSession attaches a driver, and starts the goroutine that reconnects it.
func openSession(ctx context.Context, conf config) (*Session, error) {
	s := &Session{conf: conf, base: ctx}
	a, err := s.attachFirst(ctx)
	if err != nil {
		s.dropPeer()
		return nil, err
	}
	sayPlace(s.conf.place, s.conf.address)
	s.ctx, s.over = context.WithCancelCause(context.Background())
	s.now.Store(s.scopeOn(a))
	s.keeper.Go(s.keep)
	return s, nil
}

// attach finds the peer, or starts it, and attaches to it.
func (s *Session) attach(ctx context.Context, kept *lasting) (*attachment, error) {
	if s.conf.workingDir != "" && s.conf.attach == "" && !s.conf.inside && !isInWorkingDir() {
		remove, err := s.conf.packWorkingDir()
		if err != nil {
			return nil, fmt.Errorf("pack the working directory %s: %w", s.conf.workingDir, err)
		}
		defer remove()
	}
	if s.conf.pythonDir != "" && s.conf.attach == "" && !submitted() {
		packed, err := s.conf.bundle(ctx) // first: a peer does not wait long for the Hello
		if err != nil {
			return nil, err
		}
		defer packed.Close()
	}
	conn, err := s.connect(ctx)
	if err != nil {
		return nil, err
	}
	a, err := attach(ctx, conn, ipc.RoleDriver, s.conf, kept)
	if err != nil && !errors.Is(err, ErrNotKnownYet) {
		s.dropPeer()
	}
	return a, err
}

// connect connects to the session's own peer if that still runs, and otherwise finds or starts one.
func (s *Session) connect(ctx context.Context) (*ipc.Conn, error) {
	if s.stopPeer != nil {
		if conn, err := dialSocket(ctx, s.ownSocket); err == nil {
			return conn, nil
		}
		s.dropPeer()
	}
	conn, stop, err := connect(ctx, &s.conf)
	if err == nil && stop != nil {
		s.stopPeer, s.ownSocket = stop, conn.RemotePath()
	}
	return conn, err
}

// dropPeer stops the peer that the session has started, if there is one. How it ends no longer matters.
func (s *Session) dropPeer() {
	if s.stopPeer != nil {
		_ = s.stopPeer()
		s.stopPeer = nil
	}
}

// keep reconnects whenever the peer is lost, until the session is over.
func (s *Session) keep() {
	for {
		a := s.now.Load().s
		select {
		case <-s.ctx.Done():
			return
		case <-a.ctx.Done():
		}
		why := a.failure()
		if !errors.Is(why, ErrPeerDied) || s.conf.conn != nil && !a.suspended() {
			s.over(why)
			return
		}
		next, err := s.reattach(a)
		if err != nil {
			s.over(fmt.Errorf("%w; %w", why, err))
			return
		}
		s.now.Store(s.scopeOn(next))
		close(a.replaced)
		if a.suspended() {
			say("job %s is reachable again", s.JobID())
		} else {
			say("peer %s is back: calls continue there, as job %s", shortPeer(s.Peer()), s.JobID())
		}
	}
}

// reattach reconnects to the address that a used.
func (s *Session) reattach(a *attachment) (*attachment, error) {
	a.end(&ipc.Goodbye{State: ipc.JobFailed}) // frees what it has here
	if a.suspended() {
		say("%v; waiting up to %s", a.failure(), s.conf.reconnect)
	} else {
		s.dropPeer()
	}
	if a.welcome.Detached {
		s.conf.detached, s.conf.attach = false, a.welcome.Job.String()
	}
	ctx, cancel := context.WithTimeout(s.ctx, s.conf.reconnect)
	defer cancel()
	var refused time.Time
	err := errors.New("the session did not try to reconnect")
	for pause := firstRedial; ; pause = backoff.Next(pause, firstRedial, maxRedial) {
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("it was not back after %s: %w", s.conf.reconnect, err)
		case <-time.After(pause/2 + rand.N(pause)):
		}
		try, stop := context.WithTimeout(ctx, attachTimeout)
		var next *attachment
		next, err = s.attach(try, a.lasting)
		stop()
		switch {
		case err == nil:
			return next, nil
		case !errors.Is(err, ErrRefused):
			refused = time.Time{}
		case refused.IsZero():
			refused = time.Now()
		case time.Since(refused) > refusedFor:
			return nil, err
		}
	}
}
