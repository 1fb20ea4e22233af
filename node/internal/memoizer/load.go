package memoizer

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched/msg"
)

// Bounds of loading. Together they leave room for this peer's other questions to a holder.
const (
	maxLoads  = 4 // results at a time
	maxBlocks = 2 // blocks of one result at a time
	blockWait = time.Minute
)

// load copies a result from the first holder that can give it, and answers the core. If none can, the call runs.
func (c *Cache) load(l *lookup) {
	ctx := c.Loop.Context()
	if c.loading.Acquire(ctx, 1) != nil {
		return
	}
	defer c.loading.Release(1)
	for _, from := range l.holders {
		v, err := c.loadFrom(ctx, l, from)
		if err == nil {
			l.answer.Value = v
			break
		}
		if ctx.Err() == nil && c.Jobs.Find(l.job.ID) != nil {
			c.Logger.Warn("a cached result cannot be loaded", "task", l.answer.Task, "peer", from.peer, "err", err)
		}
	}
	c.answer([]*lookup{l})
}

// loadFrom returns a result as an inline value, or puts it into the store as the task's own.
func (c *Cache) loadFrom(ctx context.Context, l *lookup, from holder) (_ msg.Value, err error) {
	size := from.hit.Size
	read := func(i int) ([]byte, error) {
		b, err := c.readBlock(ctx, from.peer, l.job.User(), &wire.CacheBlock{Key: l.key, CID: from.hit.CID, Index: i})
		if want := min(objects.BlockSize, size-uint64(i)*objects.BlockSize); err == nil && uint64(len(b)) != want {
			err = fmt.Errorf("block %d has %d bytes, and should have %d", i, len(b), want)
		}
		return b, err
	}
	if size <= raygo.InlineLimit {
		b, err := read(0)
		return msg.Value{Kind: msg.Inline, Format: from.hit.Format, Bytes: b, Size: size}, err
	}

	draft := c.Store.Draft(l.job.ID)
	if _, err := c.Store.Alloc(ctx, draft, size); err != nil {
		return msg.Value{}, err
	}
	blocks, failed := errgroup.WithContext(ctx)
	blocks.SetLimit(maxBlocks)
	for i := 0; uint64(i)*objects.BlockSize < size && failed.Err() == nil; i++ {
		blocks.Go(func() error {
			b, err := read(i)
			if err == nil {
				_, err = c.Store.WriteUnsealed(draft, b, int64(i)*objects.BlockSize)
			}
			return err
		})
	}
	err = blocks.Wait()
	if err == nil {
		err = ctx.Err()
	}
	if err != nil {
		c.Store.Abort(draft)
		return msg.Value{}, err
	}
	id := l.answer.Task.Object(0)
	size, err = c.Store.SealAs(draft, id)
	return msg.Value{Kind: msg.Stored, Format: from.hit.Format, Size: size, Store: id}, err
}

// readBlock gets a block from another peer's disk, or from this one's if peer is empty. The holder verifies it.
func (c *Cache) readBlock(ctx context.Context, peer, user string, block *wire.CacheBlock) (b []byte, err error) {
	if peer == "" {
		return c.readHere(user, block)
	}
	ctx, cancel := context.WithTimeout(ctx, blockWait)
	defer cancel()
	ask := wire.Encoded(&wire.CacheAsk{User: user, Read: block})
	err = c.Mesh.AskParts(ctx, peer, wire.OpCache, ask, func(body []byte) error {
		b = body
		return nil
	})
	return b, err
}

func (c *Cache) readHere(user string, block *wire.CacheBlock) ([]byte, error) {
	r, err := c.Disk.Open(c.entryOf(user, block.Key))
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if r.Manifest.CID().String() != block.CID {
		return nil, fmt.Errorf("the cached result %s was replaced", block.CID)
	}
	return r.Block(block.Index)
}
