package node

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// lastHandOver is the least time that a drain has for what its tasks have left, also if they used up its timeout.
const lastHandOver = 3 * time.Second

// Drain stops new tasks, hands over what others need of this peer, and waits for the running tasks, at most
// Config.DrainTimeout. It may be called more than once.
//
// The handing over begins at once, since the machine may not last until the timeout. The core does so by itself for
// objects, actors with checkpoints, and its votes in logs.
func (n *Node) Drain(ctx context.Context) error {
	if n.launcher != nil {
		n.launcher.Drain()
	}
	deadline := time.Now().Add(n.cfg.DrainTimeout)
	n.announceDrain()
	untimed := ctx
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(n.ctx, func() { cancel(nil) })()

	var parts sync.WaitGroup
	var tasksErr, jobsErr, filesErr error
	tasksRun, endWait := context.WithDeadline(ctx, deadline)
	parts.Go(func() {
		n.detached.PassJobsOn(tasksRun)
		jobsErr = n.detached.HandOver(ctx)
	})
	parts.Go(func() {
		_ = n.files.HandOver(ctx) // What fails now is tried again, with the files that were written meanwhile.
		<-tasksRun.Done()
		filesErr = n.files.HandOver(ctx)
	})
	select {
	case <-n.loop.Idle():
	case <-tasksRun.Done():
		tasksErr = fmt.Errorf("drain: tasks still run after %s: %w", n.cfg.DrainTimeout, tasksRun.Err())
	}
	endWait()

	timeout := time.AfterFunc(max(time.Until(deadline), lastHandOver), func() { cancel(context.DeadlineExceeded) })
	defer timeout.Stop()
	parts.Wait()
	n.names.HandOver(untimed) // It has a limit of its own, since this peer may have the last copy.
	if n.ctx.Err() != nil {
		return nil
	}
	return errors.Join(tasksErr, jobsErr, filesErr)
}

// announceDrain tells the core and the other peers that this one is about to leave.
func (n *Node) announceDrain() {
	n.loop.Turn(func() {
		if !n.loop.Draining() {
			n.log.Info("draining: no new tasks", "timeout", n.cfg.DrainTimeout)
		}
		n.loop.Drain(time.Now().Add(n.cfg.DrainTimeout))
	})
	n.mesh.Advertise(true)
}
