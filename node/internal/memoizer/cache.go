// Package memoizer stores the results of memoized calls, and answers the core's lookups. A [Table] holds one job's
// results in memory, and they are shared with the job's followers. The results of functions with a version are
// cached on a [Disk] instead (lasting.go).
package memoizer

import (
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/fetch"
	"github.com/raygo/raygo/node/internal/identity"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/remotes"
	"github.com/raygo/raygo/objects"
)

// Config is what a Cache works with.
type Config struct {
	Self    *identity.Peer
	Mesh    *mesh.Mesh // nil for a peer that works alone
	Store   *objects.Store
	Disk    *Disk
	Loop    *loop.Loop
	Jobs    *jobs.Table
	Remotes *remotes.Table
	Fetcher *fetch.Fetcher
	Logger  *slog.Logger
}

// Cache has the results of a peer's memoized calls.
type Cache struct {
	Config
	table *Table // guarded by the loop
	// states has the jobs that have made lasting calls. The loop guards it.
	states map[model.JobID]*jobState
	// loading is a semaphore of maxLoads.
	loading *semaphore.Weighted
	// hung counts the uses of the disk that were given up, and have not returned yet.
	hung atomic.Int64

	// These count the lookups of lasting calls, and the results that could not be cached.
	hits, misses, unwritten atomic.Int64
}

// New makes an empty cache.
func New(cfg Config) *Cache {
	return &Cache{
		Config: cfg, table: NewTable(), states: map[model.JobID]*jobState{}, loading: semaphore.NewWeighted(maxLoads),
	}
}

// Lookup answers whether the result of a call is known. Hashing stored arguments can be slow,
// so it runs in the background. The loop is held.
func (c *Cache) Lookup(e *msg.Memo) {
	cl, j := c.Jobs.Class(e.Class), c.Jobs.Get(e.Task.Job())
	answer := &msg.MemoAnswer{Task: e.Task, Award: e.Award}
	args, err := ipc.ParseArgs(e.Args)
	if cl == nil || j == nil || err != nil {
		c.Loop.Later(answer)
		return
	}
	switch lasting, err := lastingCallOf(j, &cl.Def, args, e.Values); {
	case lasting != nil:
		c.lookUpLasting(lasting, e)
	case err != nil:
		text := fmt.Sprintf("a call of %s is not cached: %v", cl.Def.Function, err)
		c.warnOnce(j, warning{cl.Def.Function, uncached}, text)
		c.Loop.Later(answer)
	case len(args.Nested) > 0: // a ref inside has no content yet
		c.Loop.Later(answer)
	default:
		c.lookUpInMemory(j, &cl.Def, args.List, e)
	}
}

// lookUpInMemory looks for the result of a call without a version. The loop is held.
func (c *Cache) lookUpInMemory(j *jobs.Job, class *ipc.Class, args []ipc.Arg, e *msg.Memo) {
	answer := &msg.MemoAnswer{Task: e.Task, Award: e.Award}
	c.Loop.Go(func() {
		call := Call{Job: j.ID, Class: class, Args: args, Values: e.Values}
		names, err := c.Fetcher.Names(c.Loop.Context(), e.Sources)
		if err != nil && c.Loop.Context().Err() == nil {
			c.Logger.Warn("a memoized call runs, because an argument cannot be compared", "task", e.Task, "err", err)
		}
		key, ok := call.Key(c.Loop.Context(), names)
		exists := func(id model.ObjectID) bool { _, ok := c.Loop.Core().Object(id); return ok }
		c.Loop.Turn(func() {
			if ok {
				answer.Value = c.table.Find(e.Task, key, exists)
				c.share(j, &wire.Memo{Task: e.Task, Key: key, Value: answer.Value})
				c.sweep()
			}
			c.Loop.Step(answer)
		})
	})
}

// sweep forgets the calls that have failed, here and at their jobs' followers. The loop is held.
func (c *Cache) sweep() {
	for _, task := range c.table.Sweep(c.Loop.Core().HasEnded) {
		if j := c.Jobs.Get(task.Job()); j != nil {
			c.share(j, &wire.Memo{Task: task, Value: msg.Value{Kind: msg.Failed}})
		}
	}
}

// Keep keeps the result of a memoized call. The loop is held.
func (c *Cache) Keep(e *msg.MemoKeep) {
	key, kept := c.table.Keep(e.Task, e.Value)
	if j := c.Jobs.Get(e.Task.Job()); kept && j != nil {
		c.share(j, &wire.Memo{Task: e.Task, Key: key, Value: e.Value})
	}
}

// share tells a job's followers of a memoized call, since the owner may die with the script. A
// follower that does not get it runs the call again at worst. The loop is held.
func (c *Cache) share(j *jobs.Job, m *wire.Memo) {
	if !j.MayRestart() || j.Followed == nil || j.Owner() != "" {
		return
	}
	for _, peer := range j.Followed.Followers {
		r := c.Remotes.Usable(peer)
		if r == nil {
			continue
		}
		if err := r.Send(wire.KindMemo, m); err != nil {
			c.Logger.Debug("share a memoized result", "job", j.ID, "peer", peer, "err", err)
		}
	}
}

// ShareAll sends a follower all memoized calls of a job so far. Call it when the peer becomes a
// follower, and when it rejoins: it may have missed some, or have ignored them because it had not
// accepted this peer as the owner yet. The loop is held.
func (c *Cache) ShareAll(j *jobs.Job, peer string) {
	r := c.Remotes.Get(peer)
	if !j.MayRestart() || j.Followed == nil || j.Owner() != "" || r == nil ||
		!slices.Contains(j.Followed.Followers, peer) {
		return
	}
	var rest []wire.Memo
	c.table.Of(j.ID, func(task model.TaskID, key Key, v msg.Value) {
		rest = append(rest, wire.Memo{Task: task, Key: key, Value: v})
	})
	send := func() { // as many as the link has room for
		for len(rest) > 0 && !c.Remotes.Behind(peer) {
			if c.Remotes.Usable(peer) != r {
				rest = nil // The peer rejoins on its next link, and is then sent all of them again.
				return
			}
			if err := r.Send(wire.KindMemo, &rest[0]); err != nil {
				rest = nil
				return
			}
			rest = rest[1:]
		}
	}
	send()
	if len(rest) == 0 {
		return
	}
	c.Loop.Go(func() {
		for len(rest) > 0 {
			if !beat.Sleep(c.Loop.Context(), loop.CatchUpPeriod) {
				return
			}
			c.Loop.Turn(send)
		}
	})
}

// Rejoined handles a peer's Rejoin, by which it accepts this peer as the owner of a job. If the
// peer is a follower and has the job open, it is sent the job's memoized calls again.
func (c *Cache) Rejoined(peer string, m *msg.Rejoin) {
	c.Loop.Turn(func() {
		if j := c.Jobs.Get(m.Job); j != nil && m.Session != 0 {
			c.ShareAll(j, peer)
		}
	})
}

// Receive stores a memoized call that a job's owner has shared with this peer. It ignores any other
// sender.
func (c *Cache) Receive(from string, body []byte) {
	var m wire.Memo
	if wire.Decoded(body, &m) != nil || len(m.Value.Bytes) > model.InlineLimit {
		return
	}
	c.Loop.Lock()
	defer c.Loop.Unlock()
	if j := c.Jobs.Get(m.Task.Job()); j != nil && j.MayRestart() && j.Owner() == from {
		c.table.Learn(m.Task, m.Key, m.Value)
	}
}

// EndJob forgets a job's calls whose results were still awaited. The loop is held.
func (c *Cache) EndJob(id model.JobID) {
	c.table.EndJob(id)
	if s := c.states[id]; s != nil {
		s.search.waiting = nil
		if s.timer != nil {
			s.timer.Stop()
		}
		delete(c.states, id)
	}
}
