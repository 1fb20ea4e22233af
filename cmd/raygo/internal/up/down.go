package up

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/autoscaler"
	"github.com/raygo/raygo/internal/ipc"
)

// Down ends the autoscaler, the peer of this machine and all machines. The error is fs.ErrNotExist if no
// cluster is up. Machines that cannot be removed stay in the state, unless forget is set.
func Down(ctx context.Context, d Dir, forget bool, notes io.Writer) error {
	s, err := d.Load()
	if err != nil {
		return err
	}
	if d.Scaling(s) {
		_ = syscall.Kill(s.PID, syscall.SIGTERM) // it may have ended since
	}
	lock, err := d.awaitLock(ctx, 50*time.Millisecond, func() {
		if s, err := d.Load(); err == nil {
			_ = s.stopCleaner(d) // end reports if it stays
		}
	})
	if err != nil {
		return err
	}
	defer lock.Close()
	s, err = d.Load()
	switch {
	case errors.Is(err, fs.ErrNotExist): // an autoscaler in the foreground has done it all
		return nil
	case err != nil:
		return err
	}
	s.stopJobs(ctx)
	if err := s.saveFiles(ctx, notes); err != nil {
		keepsDisks := len(s.Config.Hosts) > 0
		if !forget && !keepsDisks {
			return fmt.Errorf("%w\nthe machines still run, since they have the only copies: free some disk space or "+
				"use 'raygo fetch -o', and repeat 'raygo down'; 'raygo down --forget' discards the files", err)
		}
		fmt.Fprintf(notes, "raygo: these files stay only on their machines:\n%s\n", err)
	}
	err = s.end(ctx, d, notes)
	if err != nil && forget {
		fmt.Fprintf(notes, "raygo: these may still run:\n%s\n", err)
		return d.clear()
	}
	if err != nil {
		return fmt.Errorf("%w\n'raygo down' retries these machines, and 'raygo down --forget' abandons them", err)
	}
	return nil
}

// end stops the cleaner, the peer of this machine and all machines, and then clears the folder. If something
// fails, it saves the state instead, with the machines that are left. The caller has the lock.
func (s *State) end(ctx context.Context, d Dir, notes io.Writer) error {
	var failures []error
	if err := s.stopCleaner(d); err != nil {
		failures = append(failures, fmt.Errorf("stop the cleaner: %w", err))
	}
	if err := stopProcess(s.PeerPID, d.path(peerDir)); err != nil {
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
	var left []*autoscaler.Machine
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

// stopJobs cancels the jobs that run, so that the history has their end. Those that it misses end with their
// peers.
func (s *State) stopJobs(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	c, err := s.localPeer().dial(ctx)
	if err != nil {
		return
	}
	defer c.Close()
	jobs, err := ask.List[ipc.JobRow](ctx, c, ipc.Query{Op: ipc.QueryJobs, Limit: 10_000})
	if err != nil {
		return
	}
	for _, job := range jobs.Rows {
		if job.State == ipc.JobRunning || job.State == ipc.JobDetached {
			_, _ = ask.One[ipc.CancelReport](ctx, c, ipc.Query{Op: ipc.QueryCancel, ID: job.JobID})
		}
	}
	recordJobEnds(ctx, c)
}

// clear deletes the files of a cluster. It keeps the logs, and the local peer's history and files of jobs,
// which the next cluster shows. Deleting the key makes all tokens of the cluster useless.
func (d Dir) clear() error {
	var errs []error
	entries, _ := os.ReadDir(d.path(peerDir)) // there may be none
	for _, e := range entries {
		if !slices.Contains([]string{"history", "logs", shelfName}, e.Name()) {
			errs = append(errs, os.RemoveAll(filepath.Join(d.path(peerDir), e.Name())))
		}
	}
	for _, name := range []string{drainedDir, keyName, stateName} {
		errs = append(errs, os.RemoveAll(d.path(name)))
	}
	return errors.Join(errs...)
}
