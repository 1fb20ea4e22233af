package up

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"sync"
	"syscall"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/scaler"
)

// Down ends the scaler, the peer of this machine and all machines. The error is fs.ErrNotExist if no
// cluster is up. Machines that cannot be removed stay in the state, unless forget is set.
func Down(ctx context.Context, d Dir, forget bool, notes io.Writer) error {
	s, err := d.Load()
	if err != nil {
		return err
	}
	if d.Scaling(s) {
		_ = syscall.Kill(s.PID, syscall.SIGTERM) // it may have ended since
	}
	lock, err := d.lock()
	for errors.Is(err, errLocked) && ctx.Err() == nil {
		time.Sleep(50 * time.Millisecond)
		lock, err = d.lock()
	}
	if err != nil {
		return err
	}
	defer lock.Close()
	switch s, err = d.Load(); {
	case errors.Is(err, fs.ErrNotExist): // a scaler in the foreground has done it all
		return nil
	case err != nil:
		return err
	}
	err = s.end(ctx, d, notes)
	if err != nil && forget {
		fmt.Fprintf(notes, "raygo: these may still run:\n%s\n", err)
		return d.clear()
	}
	if err != nil {
		return fmt.Errorf("%w\n'raygo down' tries these again, and 'raygo down --forget' gives them up", err)
	}
	return nil
}

// end stops all that the state names. The caller has the lock.
func (s *State) end(ctx context.Context, d Dir, notes io.Writer) error {
	var failures []error
	if err := s.stopLocalPeer(d); err != nil {
		failures = append(failures, fmt.Errorf("stop the peer of this machine: %w", err))
	}
	from, turns := s.Config.provider(d), make(chan struct{}, atOnce)
	errs := make([]error, len(s.Machines))
	var removing sync.WaitGroup
	for i, m := range s.Machines {
		turns <- struct{}{}
		removing.Go(func() {
			defer func() { <-turns }()
			ctx, cancel := context.WithTimeout(ctx, callTimeout)
			defer cancel()
			_, errs[i] = from.Remove(ctx, m.Machine)
		})
	}
	removing.Wait()
	var left []*scaler.Machine
	for i, m := range s.Machines {
		switch {
		case errs[i] == nil:
		case m.Unstarted, m.Adding && m.Host != "": // a host that is down must not keep the cluster up
			fmt.Fprintf(notes, "raygo: %s has not started, and could not be removed: %s\n", m.Machine, errs[i])
		default:
			left = append(left, m)
			failures = append(failures, fmt.Errorf("remove %s: %w", m.Machine, errs[i]))
		}
	}
	s.Machines = left
	if len(failures) > 0 {
		return errors.Join(append(failures, d.save(s))...)
	}
	return d.clear()
}

// clear deletes all of a cluster but its logs. Without the key, its tokens admit to nothing.
func (d Dir) clear() error {
	return errors.Join(os.RemoveAll(d.path(peerDir)), os.RemoveAll(d.path(keyName)), os.RemoveAll(d.path(stateName)))
}
