package memoizer

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/fetch"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/node/mesh"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched/msg"
)

// shunFor is how long a peer is not asked after it has failed to answer. Otherwise a frozen peer would delay every
// batch of lookups.
const shunFor = 30 * time.Second

// lookup is the owner's search for the result of a lasting call.
type lookup struct {
	*lastingCall
	// answer has no value until the result is found.
	answer msg.MemoAnswer
	// names has the CIDs of the stored arguments.
	names fetch.Names
	key   wire.CacheKey
	// holders are the peers that have a result which is too large for their answer.
	holders []holder
}

type holder struct {
	// peer is empty for this one.
	peer string
	hit  wire.CacheHit
}

// search has the lookups of one job. The loop guards it, except for shunned.
type search struct {
	// waiting is bounded by the job's unfinished tasks.
	waiting []*lookup
	// running says that a goroutine works on them.
	running bool
	// shunned says when each peer has last failed to answer. Only that goroutine uses it.
	shunned map[string]time.Time
}

// lookUpLasting begins the search for a result. The loop is held.
func (c *Cache) lookUpLasting(call *lastingCall, e *msg.Memo) {
	l := &lookup{lastingCall: call, answer: msg.MemoAnswer{Task: e.Task, Award: e.Award}}
	if len(e.Sources) == 0 {
		c.enqueue(l)
		return
	}
	c.Loop.Go(func() {
		l.names, _ = c.Fetcher.Names(c.Loop.Context(), e.Sources) // a missing name leaves the call without a key
		c.Loop.Turn(func() { c.enqueue(l) })
	})
}

// enqueue adds a lookup to its job's next batch. The loop is held.
func (c *Cache) enqueue(l *lookup) {
	if l.job.Ended() {
		return
	}
	s := &c.stateOf(l.job).search
	s.waiting = append(s.waiting, l)
	if s.running {
		return
	}
	s.running = true
	c.Loop.Go(func() {
		for batch := c.nextBatch(s); len(batch) > 0; batch = c.nextBatch(s) {
			c.find(s, batch)
		}
	})
}

// nextBatch takes the oldest lookups. If it returns none, the search's goroutine must end.
func (c *Cache) nextBatch(s *search) []*lookup {
	c.Loop.Lock()
	defer c.Loop.Unlock()
	n := min(len(s.waiting), wire.MaxCacheKeys)
	if n == 0 || c.Loop.Stopped() {
		s.waiting, s.running = nil, false
		return nil
	}
	batch := slices.Clone(s.waiting[:n])
	clear(s.waiting[:n])
	s.waiting = s.waiting[n:]
	return batch
}

// find looks for some results of one job, here and then at the other peers. It answers the core, or leaves that to
// load.
func (c *Cache) find(s *search, batch []*lookup) {
	user := batch[0].job.User()
	var missing []*lookup
	for _, l := range batch {
		var err error
		if l.key, err = l.lastingCall.key(c.Loop.Context(), l.names); err != nil {
			continue // its executor says why
		}
		if hit, ok := c.findHere(user, l.key); ok {
			l.take("", hit)
		} else {
			missing = append(missing, l)
		}
	}
	c.findElsewhere(s, user, missing)
	var done []*lookup
	for _, l := range batch {
		if l.answer.Value.Kind == msg.None && len(l.holders) > 0 {
			c.Loop.Go(func() { c.load(l) })
		} else {
			done = append(done, l)
		}
	}
	c.answer(done)
}

// take notes what a peer has found.
func (l *lookup) take(peer string, hit wire.CacheHit) {
	switch {
	case hit.CID != "":
		l.holders = append(l.holders, holder{peer, hit})
	case hit.Size == uint64(len(hit.Bytes)) && hit.Size <= raygo.InlineLimit:
		l.answer.Value = msg.Value{Kind: msg.Inline, Format: hit.Format, Bytes: hit.Bytes, Size: hit.Size}
	}
}

// findHere looks on this peer's disk.
func (c *Cache) findHere(user string, key wire.CacheKey) (hit wire.CacheHit, ok bool) {
	r, err := c.Disk.Open(c.entryOf(user, key))
	if err == nil {
		defer r.Close()
		hit = wire.CacheHit{Format: r.Format, Size: r.Manifest.Size}
		if hit.Size <= msg.SmallLimit {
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

// findElsewhere asks all other peers.
func (c *Cache) findElsewhere(s *search, user string, missing []*lookup) {
	if len(missing) == 0 {
		return
	}
	maps.DeleteFunc(s.shunned, func(_ string, since time.Time) bool { return time.Since(since) > shunFor })
	peers := slices.DeleteFunc(c.otherCaches(), func(peer string) bool { return !s.shunned[peer].IsZero() })
	if len(peers) == 0 {
		return
	}
	ask := &wire.CacheAsk{User: user}
	for _, l := range missing {
		ask.Find = append(ask.Find, l.key)
	}
	take := func(peer string, body []byte) error {
		var found wire.CacheHits
		if err := wire.Decoded(body, &found); err != nil {
			return err
		}
		for _, hit := range found.Hits {
			if hit.Index < 0 || hit.Index >= len(missing) {
				return fmt.Errorf("it has found result %d of %d", hit.Index, len(missing))
			}
			missing[hit.Index].take(peer, hit)
		}
		return nil
	}
	failed := c.Mesh.AskEach(c.Loop.Context(), peers, wire.OpCache, wire.Encoded(ask), mesh.AskWait, take)
	for peer, err := range failed {
		c.Logger.Debug("ask for cached results", "peer", peer, "err", err)
		if !errors.Is(err, mesh.ErrPeerGone) { // that one is asked as soon as it is back
			s.shunned[peer] = time.Now()
		}
	}
}

// otherCaches lists the linked peers that may have results. Clients run no calls.
func (c *Cache) otherCaches() []string {
	return slices.DeleteFunc(c.Mesh.Linked(), func(peer string) bool {
		return !c.Mesh.FeaturesOf(peer).Has(msg.FeatureCache) || c.Mesh.RoleOf(peer) != member.RolePeer
	})
}

// answer gives the core the outcome of some lookups of one job.
func (c *Cache) answer(done []*lookup) {
	if len(done) == 0 {
		return
	}
	c.Loop.Turn(func() {
		c.countReuse(done) // first, so that a program has the count when it has the results
		for _, l := range done {
			c.Loop.Step(&l.answer)
			if l.answer.Value.Kind != msg.Stored {
				continue
			}
			// The core does not take the value of a task that was cancelled meanwhile.
			id := l.answer.Value.Store
			if o, isNeeded := c.Loop.Core().Object(id); !isNeeded || o.Value.Kind != msg.Stored {
				c.Store.Delete(id)
			}
		}
	})
}
