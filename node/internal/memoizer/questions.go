package memoizer

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/wire"
)

// listWait is how long a peer may take to list or remove its results. There may be millions of files.
const listWait = 2 * time.Minute

// pageSize is the number of bytes from which an answer leaves the other keys to the next question.
const pageSize = 1 << 20

// AnswerPeer answers wire.OpCache.
func (c *Cache) AnswerPeer(ctx context.Context, from string, body []byte) ([]byte, error) {
	var ask wire.CacheAsk
	if err := wire.Decoded(body, &ask); err != nil {
		return nil, err
	}
	// As with the users of jobs, only peers and holders of the cluster's key may speak for others.
	asker := c.Mesh.CallerAt(from)
	if c.Mesh.RoleOf(from) != member.RolePeer && !asker.HasKey && (asker.Identity == "" || asker.User() != ask.User) {
		return nil, model.Fail(model.CodeNotYours, "the cached results of %q belong to another user", ask.User)
	}
	switch {
	case ask.Load != nil:
		return nil, c.loadFor(ctx, from, ask.Load)
	case ask.List != nil:
		rows, err := c.listHere(ask.User, ask.List)
		return ipc.Marshal(&ipc.CacheReport{Rows: rows}), err
	}
	found, err := c.findAll(&ask)
	if err != nil {
		return nil, err
	}
	return wire.Encoded(found), nil
}

// AnswerSurvey answers wire.OpCache through other peers. It only ever says that this peer has none of the results.
func (c *Cache) AnswerSurvey(body []byte) ([]byte, error) {
	var ask wire.CacheAsk
	if err := wire.Decoded(body, &ask); err != nil {
		return nil, err
	}
	found, err := c.findAll(&ask)
	if err != nil || len(ask.Find) == 0 || len(found.Hits) > 0 || found.Function != nil {
		return nil, mesh.ErrAskDirectly
	}
	return wire.Encoded(found), nil
}

// findAll looks on this peer's disk.
func (c *Cache) findAll(ask *wire.CacheAsk) (*wire.CacheHits, error) {
	if len(ask.Find) > wire.MaxCacheKeys {
		return nil, fmt.Errorf("%d keys in one question, the limit is %d", len(ask.Find), wire.MaxCacheKeys)
	}
	return unlessHung(c, func(progress func()) (*wire.CacheHits, error) {
		found := &wire.CacheHits{}
		if ask.Describe && len(ask.Find) > 0 {
			if parts, ok := c.Disk.Parts(c.entryOf(ask.User, ask.Find[0])); ok && len(parts) > 0 {
				found.Function = &wire.CacheFunction{Parts: parts}
			}
		}
		size := 0
		for i, key := range ask.Find {
			if size >= pageSize {
				found.Rest = len(ask.Find) - i
				break
			}
			progress()
			if hit, ok := c.findOne(ask, key); ok {
				hit.Index = i
				found.Hits = append(found.Hits, hit)
				size += len(hit.Bytes) + len(hit.Conditions)
			}
		}
		return found, nil
	})
}

func (c *Cache) findOne(ask *wire.CacheAsk, key wire.CacheKey) (hit wire.CacheHit, ok bool) {
	r, err := c.Disk.Open(c.entryOf(ask.User, key))
	if err == nil {
		defer r.Close()
		hit = wire.CacheHit{Format: r.Format, Size: r.Manifest.Size, Conditions: r.Conditions}
		if hit.Size <= model.InlineLimit {
			hit.Bytes, err = r.Block(0)
		} else {
			hit.CID = r.Manifest.CID().String()
		}
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		c.Logger.Warn("a cached result cannot be read, so its call runs again", "err", err)
	}
	return hit, err == nil
}

// AnswerCommand answers ipc.QueryCache and ipc.QueryClearCache for this machine's user, from all peers.
func (c *Cache) AnswerCommand(ctx context.Context, q *ipc.Query) (*ipc.CacheReport, error) {
	caller := c.Self.Caller()
	list := &wire.CacheList{Functions: q.Filters, Clear: q.Op == ipc.QueryClearCache}
	rows, err := c.listHere(caller.User(), list)
	if err != nil {
		return nil, err
	}
	report := &ipc.CacheReport{Rows: rows}
	if c.Mesh == nil {
		return report, nil
	}
	ask := wire.Encoded(&wire.CacheAsk{User: caller.User(), List: list})
	var peers []string
	c.Loop.Turn(func() { peers = c.otherPeers() })
	failed := c.Mesh.AskEach(ctx, peers, wire.OpCache, ask, listWait, func(_ string, body []byte) error {
		var part ipc.CacheReport
		err := ipc.Unmarshal(body, &part)
		report.Rows = append(report.Rows, part.Rows...)
		return err
	})
	for peer, err := range failed {
		report.Problems = append(report.Problems, c.Mesh.NameHosts(fmt.Sprintf("peer %s: %v", peer, err)))
	}
	for _, peer := range c.Mesh.Absent() {
		report.Problems = append(report.Problems, c.Mesh.NameHosts(fmt.Sprintf("peer %s is unreachable", peer)))
	}
	slices.Sort(report.Problems)
	return report, nil
}

func (c *Cache) listHere(user string, list *wire.CacheList) ([]ipc.CacheRow, error) {
	if list.Clear {
		return c.Disk.Clear(c.onDisk(user), list.Functions)
	}
	return c.Disk.List(c.onDisk(user), list.Functions)
}
