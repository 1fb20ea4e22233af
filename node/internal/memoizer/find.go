package memoizer

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/fetch"
)

// shunFor is how long a peer is not asked after it has failed to answer. Otherwise a frozen peer would delay every
// batch of lookups.
const shunFor = 30 * time.Second

// maxOffers bounds the results that one worker is asked to confirm. Further ones are not used.
const maxOffers = 4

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
	// offers has the conditions of results that a worker would have to confirm.
	offers [][]byte
	// again and confirmed are those of the msg.Memo.
	again     bool
	confirmed []byte
	// stored describes the function as the peers knew it before this job.
	stored []wire.CacheFunction
}

type holder struct {
	peer string
	hit  wire.CacheHit
}

// search has the lookups of one job. The loop guards it, except for shunned and stored.
type search struct {
	// waiting is bounded by the job's unfinished tasks.
	waiting []*lookup
	// running says that a goroutine works on them.
	running bool
	// shunned says when each peer has last failed to answer. Only that goroutine uses it.
	shunned map[string]time.Time
	// stored has lookup.stored for up to maxWarned functions. Only that goroutine uses it.
	stored map[Function][]wire.CacheFunction
}

// lookUpLasting begins the search for a result. The loop is held.
func (c *Cache) lookUpLasting(call *lastingCall, e *msg.Memo) {
	l := &lookup{
		lastingCall: call, again: e.Again, confirmed: e.Confirmed,
		answer: msg.MemoAnswer{Task: e.Task, Award: e.Award, OnDisk: true},
	}
	if w := (warning{call.function.Name, undeclared}); !call.class.Declared && !c.hasWarned(call.job, w) {
		c.warnOnce(call.job, w, fmt.Sprintf("only this job reuses the results of %s. For later jobs, declare the "+
			"files that it reads, even if there are none: inputs=[...] in Python, raygo.Inputs(...) in Go", w.function))
	}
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
	// A batch describes only the function of its first call, so another new function begins the next one.
	needsOwn := func(l *lookup) bool { return l.function != s.waiting[0].function && s.isNew(l.function) }
	if i := slices.IndexFunc(s.waiting[:n], needsOwn); i > 0 {
		n = i
	}
	batch := slices.Clone(s.waiting[:n])
	clear(s.waiting[:n])
	s.waiting = s.waiting[n:]
	return batch
}

// isNew reports whether the peers have yet to be asked to describe a function.
func (s *search) isNew(f Function) bool {
	_, isKnown := s.stored[f]
	return !isKnown && len(s.stored) < maxWarned
}

// find looks for some results of one job, here and then at the other peers. It answers the core, or leaves that to
// load.
func (c *Cache) find(s *search, batch []*lookup) {
	var keyed []*lookup
	for _, l := range batch {
		var err error
		if l.key, err = l.lastingCall.key(c.Loop.Context(), l.names); err == nil { // else its executor says why
			keyed = append(keyed, l)
		}
	}
	describe := len(keyed) > 0 && s.isNew(keyed[0].function)
	if describe {
		s.stored[keyed[0].function] = nil
	}
	c.findHere(s, keyed, describe)
	maps.DeleteFunc(s.shunned, func(_ string, since time.Time) bool { return time.Since(since) > shunFor })
	// The core repeats only lookups that it has had answered, so a peer that joins meanwhile is asked here.
	for asked := map[string]bool{}; ; {
		var missing []*lookup
		for i, l := range keyed {
			l.stored = s.stored[l.function]
			if !l.isFound() || (describe && i == 0) {
				missing = append(missing, l)
			}
		}
		var peers []string
		c.Loop.Turn(func() {
			isSpared := func(peer string) bool { return len(missing) == 0 || asked[peer] || !s.shunned[peer].IsZero() }
			peers = slices.DeleteFunc(c.otherPeers(), isSpared)
			if len(peers) == 0 {
				c.conclude(batch)
			}
		})
		if len(peers) == 0 {
			return
		}
		c.findAt(peers, s, missing, describe)
		for _, peer := range peers {
			asked[peer] = true
		}
	}
}

func (l *lookup) isFound() bool { return l.answer.Value.Kind != msg.None || len(l.holders) > 0 }

func questionFor(lookups []*lookup, describe bool) *wire.CacheAsk {
	ask := &wire.CacheAsk{User: lookups[0].job.User(), Describe: describe}
	for _, l := range lookups {
		ask.Find = append(ask.Find, l.key)
	}
	return ask
}

// findHere looks on this peer's disk.
func (c *Cache) findHere(s *search, lookups []*lookup, describe bool) {
	for ; len(lookups) > 0; describe = false {
		found, err := c.findAll(questionFor(lookups, describe))
		if err != nil {
			c.tell(lookups[0].lastingCall, hanging, "cached results of %s may not be found: %v", err)
			return
		}
		lookups, _ = s.take(c.Self.ID, lookups, found) // this peer's answer is well formed
	}
}

// findAt asks other peers.
func (c *Cache) findAt(peers []string, s *search, lookups []*lookup, describe bool) {
	rests := map[string][]*lookup{}
	take := func(peer string, body []byte) error {
		var found wire.CacheHits
		err := wire.Decoded(body, &found)
		if err == nil {
			rests[peer], err = s.take(peer, lookups, &found)
		}
		return err
	}
	ask := wire.Encoded(questionFor(lookups, describe))
	for peer, err := range c.Mesh.AskEach(c.Loop.Context(), peers, wire.OpCache, ask, mesh.AskWait, take) {
		c.Logger.Debug("ask for cached results", "peer", peer, "err", err)
		if !errors.Is(err, mesh.ErrPeerGone) { // that one is asked as soon as it is back
			s.shunned[peer] = time.Now()
		}
	}
	for peer, rest := range rests {
		if rest := slices.DeleteFunc(slices.Clone(rest), (*lookup).isFound); len(rest) > 0 {
			c.findAt([]string{peer}, s, rest, false)
		}
	}
}

// take notes a peer's answer, and returns the lookups for which that had no room.
func (s *search) take(peer string, asked []*lookup, found *wire.CacheHits) (rest []*lookup, err error) {
	if found.Rest < 0 || found.Rest >= len(asked) {
		return nil, fmt.Errorf("it has left out %d results of %d", found.Rest, len(asked))
	}
	if stored, isWanted := s.stored[asked[0].function]; isWanted && found.Function != nil {
		s.stored[asked[0].function] = append(stored, *found.Function)
	}
	for _, hit := range found.Hits {
		if hit.Index < 0 || hit.Index >= len(asked) {
			return nil, fmt.Errorf("it has found result %d of %d", hit.Index, len(asked))
		}
		asked[hit.Index].take(peer, hit)
	}
	return asked[len(asked)-found.Rest:], nil
}

// take notes what a peer has found.
func (l *lookup) take(peer string, hit wire.CacheHit) {
	digest := sha256.Sum256(hit.Conditions)
	switch {
	case l.answer.Value.Kind != msg.None:
	case len(hit.Conditions) > 0 && !bytes.Equal(digest[:], l.confirmed):
		isSame := func(offer []byte) bool { return bytes.Equal(offer, hit.Conditions) }
		// A task that has confirmed one gets no more offers, so it runs if that result is gone.
		if l.confirmed == nil && len(l.offers) < maxOffers && !slices.ContainsFunc(l.offers, isSame) {
			l.offers = append(l.offers, hit.Conditions)
		}
	case hit.CID != "":
		l.holders = append(l.holders, holder{peer, hit})
	case hit.Size == uint64(len(hit.Bytes)) && hit.Size <= model.InlineLimit:
		l.answer.Value = msg.Value{Kind: msg.Inline, Format: hit.Format, Bytes: hit.Bytes, Size: hit.Size}
	}
}

// otherPeers lists the linked peers. Clients run no calls, and so have no results. The loop is held.
func (c *Cache) otherPeers() (ids []string) {
	peers := c.Remotes.Peers()
	for i := range peers {
		ids = append(ids, peers[i].Peer)
	}
	return ids
}

// conclude answers the lookups of a batch, or begins to load their results. The loop is held.
func (c *Cache) conclude(batch []*lookup) {
	now := uint64(time.Now().UnixNano())
	var done []*lookup
	for _, l := range batch {
		if l.answer.Value.Kind == msg.None && len(l.holders) > 0 {
			c.Loop.Go(func() { c.load(l) })
			continue
		}
		if !l.isFound() && len(l.offers) > 0 {
			args, _ := ipc.ParseArgs(l.args.Raw) // they were parsed before
			l.described.Offers, l.described.Batch = l.offers, now
			l.answer.Args = l.described.ReplaceIn(&args)
		}
		done = append(done, l)
	}
	c.answer(done)
}

// answer gives the core the outcome of some lookups of one job. The loop is held.
func (c *Cache) answer(done []*lookup) {
	if len(done) == 0 {
		return
	}
	c.countReuse(done) // first, so that a program has the count when it has the results
	for _, l := range done {
		c.Loop.Step(&l.answer)
	}
}
