package memoizer

import (
	"context"
	"fmt"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched/msg"
)

// Peers of 0.6.0 copy a result to the job's owner, block by block. This file has both sides of that.

// copyFromOlder brings a result here, and completes the lookup's answer. The holder verifies the blocks.
func (c *Cache) copyFromOlder(ctx context.Context, l *lookup, from holder) error {
	size := from.hit.Size
	read := func(i int) (b []byte, err error) {
		ctx, cancel := context.WithTimeout(ctx, loadWait)
		defer cancel()
		ask := &wire.CacheAsk{User: l.job.User(), Read: &wire.CacheBlock{Key: l.key, CID: from.hit.CID, Index: i}}
		err = c.Mesh.AskParts(ctx, from.peer, wire.OpCache, wire.Encoded(ask), func(body []byte) error {
			b = body
			return nil
		})
		if want := min(objects.BlockSize, size-uint64(i)*objects.BlockSize); err == nil && uint64(len(b)) != want {
			err = fmt.Errorf("block %d has %d bytes, and should have %d", i, len(b), want)
		}
		return b, err
	}
	if size <= raygo.InlineLimit {
		b, err := read(0)
		if err == nil {
			l.answer.Value = msg.Value{Kind: msg.Inline, Format: from.hit.Format, Bytes: b, Size: size}
		}
		return err
	}
	err := c.store(ctx, l.answer.Task, size, read)
	if err == nil {
		l.setStored(c.Self.ID, &from.hit)
	}
	return err
}

func (c *Cache) readForOlder(user string, block *wire.CacheBlock) ([]byte, error) {
	r, err := c.open(user, block.Key, block.CID)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return c.block(r, block.Index)
}
