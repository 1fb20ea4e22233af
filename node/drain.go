package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

const (
	// lastHandOver is the least time for each step of an evacuation, also if tasks have used up the timeout.
	lastHandOver = 3 * time.Second
	// mostTimeouts is the most time for a step, as a multiple of Config.DrainTimeout.
	mostTimeouts = 10
	// drainPoll is how often a drain looks whether it can go on.
	drainPoll = 20 * time.Millisecond
)

var errUndone = errors.New("the drain was undone")

// Drain cordons the peer until its running tasks have ended, for at most Config.DrainTimeout, and then
// evacuates it: see [msg.DrainPhase]. It cannot be undone, and may be called more than once.
func (n *Node) Drain(ctx context.Context) error { return n.DrainWithin(ctx, n.cfg.DrainTimeout) }

// DrainWithin is Drain with another timeout. It never extends a drain that has begun.
func (n *Node) DrainWithin(ctx context.Context, timeout time.Duration) error {
	if n.launcher != nil {
		n.launcher.Drain()
	}
	n.cordon(timeout)
	return n.drain(ctx)
}

// cordon begins a drain that cannot be undone.
func (n *Node) cordon(timeout time.Duration) {
	n.loop.Turn(func() {
		if ends := time.Now().Add(timeout); !n.loop.Draining() || ends.Before(n.loop.DrainEnds) {
			n.log.Info("draining: no new tasks", "timeout", timeout)
			n.loop.DrainEnds = ends
		}
		n.loop.MustLeave = true
		n.loop.Step(&msg.Drain{})
	})
	n.mesh.AdvertiseDrain(n.isDraining)
}

// obeyDrain carries out raygo drain: it begins a drain, gives one a new timeout, or undoes it.
func (n *Node) obeyDrain(r *ipc.DrainRequest) (err error) {
	if n.cfg.Private || n.cfg.Client {
		return model.Fail(model.CodeRefused, "this peer is part of a program, and ends with that program")
	}
	n.loop.Turn(func() {
		if n.loop.MustLeave {
			err = model.Fail(model.CodeRefused, "its drain can no longer be changed: it is evacuating, "+
				"or has got a signal to stop; start it again when it has left")
			return
		}
		if r.Timeout > 0 || !n.loop.Draining() {
			n.loop.DrainEnds = time.Now().Add(cmp.Or(r.Timeout, n.cfg.DrainTimeout))
		}
		n.loop.Step(&msg.Drain{Undo: r.Undo})
	})
	if err != nil {
		return err
	}
	n.mesh.AdvertiseDrain(n.isDraining)
	select {
	case n.drainOrders <- struct{}{}:
	default:
	}
	return nil
}

// runOrderedDrains stops the peer after the first drain by command that is not undone.
func (n *Node) runOrderedDrains(context.Context) error {
	for {
		select {
		case <-n.ctx.Done():
			return nil
		case <-n.drainOrders:
		}
		err := n.drain(n.ctx)
		if errors.Is(err, errUndone) {
			n.files.ForgetSaved()
			continue
		}
		if err != nil {
			n.log.Warn("drain", "err", err)
		}
		n.Vacate(n.ctx)
		return nil
	}
}

// drain takes a cordoned peer through both phases. Jobs and files are handed over from the start, since the
// machine may not last until the timeout. The core does the same for objects, actors and votes.
func (n *Node) drain(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	var parts sync.WaitGroup
	defer parts.Wait()
	defer cancel()
	defer context.AfterFunc(n.ctx, cancel)()
	if !n.isDraining() {
		return errUndone
	}
	cordoned, endCordon := context.WithCancel(ctx)
	parts.Go(func() { n.detached.PassJobsOn(ctx) })
	parts.Go(func() { _ = n.files.HandOver(cordoned) }) // What fails now is tried again in the evacuation.
	deadline, err := n.awaitTasks(ctx)
	endCordon() // The files of running programs go first, since their restarts wait for them.
	if !errors.Is(err, errUndone) && ctx.Err() == nil {
		err = errors.Join(err, n.evacuate(ctx, deadline))
	}
	if n.ctx.Err() != nil {
		return nil
	}
	return cmp.Or(err, ctx.Err())
}

// awaitTasks waits for the end of the cordon, and begins the evacuation in the same turn, so that no task
// starts in between. It returns the drain's deadline.
func (n *Node) awaitTasks(ctx context.Context) (deadline time.Time, err error) {
	n.pollUntil(ctx, func() bool {
		c := n.loop.Core().Counts()
		deadline = n.loop.DrainEnds
		haveEnded := c.Unfinished == 0 || (c.Running == 0 && c.Ready+c.Away == c.Yields)
		switch {
		case !n.loop.Draining():
			err = errUndone
			return true
		case haveEnded && c.Reporting == 0:
		case time.Now().Before(deadline):
			return false
		default:
			err = fmt.Errorf("drain: tasks still run at the timeout: %w", context.DeadlineExceeded)
		}
		n.loop.MustLeave = true
		n.loop.Step(&msg.Drain{Evacuate: true})
		return true
	})
	return deadline, err
}

// evacuate stops the submitted programs, waits for the last checkpoints, and hands over what is left.
func (n *Node) evacuate(ctx context.Context, deadline time.Time) error {
	n.log.Info("evacuating")
	limit := func() time.Duration {
		return max(min(time.Until(deadline), mostTimeouts*n.cfg.DrainTimeout), lastHandOver)
	}
	n.pollUntil(ctx, func() bool { return n.workers.EvictScripts() == 0 })
	n.loop.Do(&msg.Drain{Evacuate: true})
	saving, cancel := context.WithTimeout(ctx, limit())
	defer cancel()
	n.pollUntil(saving, func() bool {
		c := n.loop.Core().Counts()
		return c.Retiring+c.Reporting == 0
	})

	handing, cancel := context.WithTimeout(ctx, limit())
	defer cancel()
	files := make(chan error, 1)
	go func() { files <- n.files.HandOver(handing) }()
	err := errors.Join(n.detached.HandOver(handing), <-files)
	n.names.HandOver(ctx) // It has a limit of its own, since this peer may have the last copy.
	return err
}

// pollUntil calls done inside a turn of the loop, until it reports true or ctx ends.
func (n *Node) pollUntil(ctx context.Context, done func() bool) {
	for isDone := false; !isDone && beat.Sleep(ctx, drainPoll); {
		n.loop.Turn(func() { isDone = done() })
	}
}

func (n *Node) isDraining() bool {
	n.loop.Lock()
	defer n.loop.Unlock()
	return n.loop.Draining()
}

// Vacate follows the last Drain of a peer that is about to stop. It has the files of jobs copied to peers that
// stay, with what was written at the very end. Config.DrainTimeout does not bound that, since these may be the
// only copies. The peer can do nothing but stop afterwards.
func (n *Node) Vacate(ctx context.Context) {
	if ctx.Err() != nil || !n.files.HasUnsaved() {
		return
	}
	n.detached.PassAllOn()
	n.loop.Do(&msg.Stopping{})
	n.files.BeginLeaving()
	n.workers.KillScripts()
	n.files.Leave(ctx)
}
