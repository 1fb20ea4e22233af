package memoizer

import (
	"context"
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/objects"
)

const (
	// maxLoads bounds the results that an owner has loaded at a time. It leaves room for other questions to a holder.
	maxLoads = 8
	// A holder has loadWait, and the time for a result's bytes at loadRate a second.
	loadWait = time.Minute
	loadRate = 10 << 20
	// openPoll is how often a holder looks whether a job has arrived.
	openPoll = 5 * time.Millisecond
)

// load has the first holder that can read a result put it into its own store, and answers the core. If none can, the
// call runs.
func (c *Cache) load(l *lookup) {
	ctx := c.Loop.Context()
	if c.loading.Acquire(ctx, 1) != nil {
		return
	}
	defer c.loading.Release(1)
	for _, from := range l.holders {
		if ctx.Err() != nil || c.Jobs.Find(l.job.ID) == nil {
			return
		}
		err := c.loadAt(ctx, l, from)
		if err == nil {
			break
		}
		if ctx.Err() == nil && c.Jobs.Find(l.job.ID) != nil {
			c.Logger.Warn("a cached result cannot be loaded", "task", l.answer.Task, "peer", from.peer, "err", err)
		}
	}
	c.Loop.Turn(func() { c.answer([]*lookup{l}) })
}

// loadAt makes a result the task's own object at its holder, and completes the lookup's answer.
func (c *Cache) loadAt(ctx context.Context, l *lookup, from holder) (err error) {
	load := &wire.CacheLoad{Key: l.key, CID: from.hit.CID, Task: l.answer.Task}
	if from.peer == c.Self.ID {
		err = c.loadHere(ctx, l.job.User(), load)
	} else {
		c.Loop.Do(&msg.MemoAnswer{Task: l.answer.Task, Award: l.answer.Award, Holder: from.peer})
		wait := loadWait + time.Duration(from.hit.Size/loadRate)*time.Second
		ctx, cancel := context.WithTimeout(ctx, min(wait, mesh.MaxAskWait))
		defer cancel()
		ask := wire.Encoded(&wire.CacheAsk{User: l.job.User(), Load: load})
		err = c.Mesh.AskParts(ctx, from.peer, wire.OpCache, ask, func([]byte) error { return nil })
	}
	if err != nil {
		return err
	}
	l.answer.Holder = from.peer
	l.answer.Value = msg.Value{
		Kind: msg.Stored, Format: from.hit.Format, Size: from.hit.Size, Store: l.answer.Task.Object(0),
	}
	return nil
}

// loadFor loads a result for the owner of a job. The question may have overtaken the message that opens the job here.
func (c *Cache) loadFor(ctx context.Context, owner string, load *wire.CacheLoad) error {
	opening, cancel := context.WithTimeout(ctx, mesh.AskWait)
	defer cancel()
	for {
		if j := c.Jobs.Find(load.Task.Job()); j != nil && j.Owner() == owner {
			return c.loadHere(ctx, j.User(), load)
		}
		if !beat.Sleep(opening, openPoll) {
			return model.Fail(model.CodeNotYours, "peer %s has not opened job %s here", owner, load.Task.Job())
		}
	}
}

// loadHere reads a result from this peer's disk into its store.
func (c *Cache) loadHere(ctx context.Context, user string, load *wire.CacheLoad) error {
	r, err := c.open(user, load.Key, load.CID)
	if err != nil {
		return err
	}
	defer r.Close()
	return c.store(ctx, load.Task, r)
}

// open opens the result that a lookup has found.
func (c *Cache) open(user string, key wire.CacheKey, cid string) (*Result, error) {
	r, err := unlessHung(c, func(func()) (*Result, error) { return c.Disk.Open(c.entryOf(user, key)) })
	if err == nil && r.Manifest.CID().String() != cid {
		r.Close()
		return nil, fmt.Errorf("the cached result %s was replaced", cid)
	}
	return r, err
}

// store makes a task's result of a cached one.
func (c *Cache) store(ctx context.Context, task model.TaskID, r *Result) error {
	draft, size := c.Store.Draft(task.Job()), r.Manifest.Size
	if _, err := c.Store.Alloc(ctx, draft, size); err != nil {
		return err
	}
	for i := 0; uint64(i)*objects.BlockSize < size; i++ {
		b, err := unlessHung(c, func(func()) ([]byte, error) { return r.Block(i) })
		if err == nil {
			_, err = c.Store.WriteUnsealed(draft, b, int64(i)*objects.BlockSize)
		}
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			c.Store.Abort(draft)
			return err
		}
	}
	_, err := c.Store.SealAs(draft, task.Object(0))
	return err
}
