package raygo

import (
	"container/heap"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// waitSet is a set of awaited refs. It is kept between calls of Wait, so that a call on the
// remaining refs need not visit each one again.
type waitSet struct {
	s *attachment
	// links has the members, in the order of the slice that the set was made from. nodes has, at
	// the same index, each one's place in the list of waiters of its entry or stream.
	links []waitLink
	nodes []waitNode
	w     waiter
	// ready has the members that are ready and were not returned yet.
	ready indexHeap
	// removed counts the members that were returned. It turns an index of links into one of the
	// caller's remaining slice.
	removed fenwick
	// key identifies the slice of pending refs that Wait last returned for this set.
	key   waitKey
	level level // at which a member is ready
	// inUse says that a call is working on the set.
	inUse bool
	// left says that leave has taken the set off all lists of waiters.
	left bool
	// hasStreams says that some member is a stream.
	hasStreams bool
}

// waitKey recognizes a slice that Wait returned.
type waitKey struct {
	data      uintptr
	len       int
	elsewhere bool
}

// waitLink is one member of a waitSet: an entry or a stream. gone says that it was returned as
// ready.
type waitLink struct {
	e    *entry
	st   *streamCore
	gone bool
}

// keptWaits is how many sets a session keeps for the next call.
const keptWaits = 4

// errChanged means that the caller's slice no longer matches the set that was kept for it.
var errChanged = errors.New("the slice was changed")

// indexHeap is the indices of members that are ready, lowest first.
type indexHeap []int32

func (h indexHeap) Len() int           { return len(h) }
func (h indexHeap) Less(i, j int) bool { return h[i] < h[j] }
func (h indexHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *indexHeap) Push(x any)        { *h = append(*h, x.(int32)) }
func (h *indexHeap) Pop() any {
	x := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return x
}

// add and takeLowest are heap.Push and heap.Pop without the allocation of an any.
func (h *indexHeap) add(i int32) {
	*h = append(*h, i)
	heap.Fix(h, len(*h)-1)
}

func (h *indexHeap) takeLowest() int32 {
	lowest, last := (*h)[0], len(*h)-1
	(*h)[0], *h = (*h)[last], (*h)[:last]
	heap.Fix(h, 0)
	return lowest
}

// fenwick is a Fenwick tree that counts, for any index, the members before it that were returned.
type fenwick []int32

func (f fenwick) add(i int32) {
	for i++; int(i) <= len(f); i += i & -i {
		f[i-1]++
	}
}

func (f fenwick) before(i int32) (n int32) {
	for ; i > 0; i -= i & -i {
		n += f[i-1]
	}
	return n
}

// newWaitSet checks the refs and makes a set of them.
func (sc *scope) newWaitSet(n int, linkAt func(int) link, elsewhere bool) (*waitSet, error) {
	seen := make(map[any]int, n)
	for i := range n {
		sc.s.adopt(linkAt(i).h)
		l := linkAt(i)
		var k any = l.st
		if l.st == nil {
			if l.h == nil {
				return nil, fmt.Errorf("wait: ref %d: %w", i, errZeroRef)
			}
			if l.h.isActor() {
				return nil, fmt.Errorf("wait: ref %d is an actor's handle: wait for a call of the actor", i)
			}
			k = l.h.e
			if s := l.h.e.s; s != nil && s != sc.s && s.failure() == nil {
				return nil, fmt.Errorf("wait: ref %d: %w", i, sc.s.refuse(s))
			}
		}
		if j, ok := seen[k]; ok {
			return nil, fmt.Errorf("wait: refs %d and %d are the same", j, i)
		}
		seen[k] = i
	}
	return sc.enrollWaitSet(n, linkAt, elsewhere), nil
}

// enrollWaitSet makes a set without checking the refs, and asks the peer to report those that are not
// ready.
func (sc *scope) enrollWaitSet(n int, linkAt func(int) link, elsewhere bool) *waitSet {
	set := &waitSet{
		s: sc.s, links: make([]waitLink, n), nodes: make([]waitNode, n), removed: make(fenwick, n), inUse: true,
	}
	set.w = waiter{list: true, bad: -1, left: 1}
	mode := ipc.WantLocal
	set.level = levelLocal
	if elsewhere {
		mode, set.level = ipc.WantExists, levelExists
	}
	var want []model.ObjectID
	sc.s.mu.Lock()
	for i := range n {
		l := linkAt(i)
		m := waitLink{st: l.st}
		set.hasStreams = set.hasStreams || l.st != nil
		if l.h != nil {
			m.e = l.h.e
		}
		set.links[i] = m
		if e := m.e; e != nil && e.s == sc.s && set.mustAsk(e) {
			e.asked = mode
			want = append(want, e.id)
		}
		set.enroll(int32(i))
	}
	sc.s.mu.Unlock()
	for len(want) > 0 {
		k := min(len(want), ipc.MaxIDs)
		_, _ = sc.s.out.append(ipc.AppendWant(nil, mode, want[:k]))
		want = want[k:]
	}
	return set
}

// mustAsk reports whether e needs a Want, because the peer would not report it otherwise. s.mu is
// held.
func (set *waitSet) mustAsk(e *entry) bool {
	l := e.level()
	return l < set.level && e.asked == askedNothing && (l > levelNothing || !e.pushed)
}

// enroll puts member i on the list of what it waits for, or among the ready.
// s.mu is held.
func (set *waitSet) enroll(i int32) {
	m := &set.links[i]
	if m.isReady(set.level) {
		set.ready.add(i)
		return
	}
	n := &set.nodes[i]
	*n = waitNode{w: &set.w, index: i, level: set.level}
	if m.st != nil {
		m.st.waiters = append(m.st.waiters, n)
		return
	}
	n.next, m.e.waiters = m.e.waiters, n
}

// isReady reports whether a member is ready. One without a session counts as ready, because no news
// of it will come. s.mu is held.
func (m *waitLink) isReady(at level) bool {
	if m.st != nil {
		return m.st.readyLocked()
	}
	return m.e == nil || m.e.s == nil || m.e.level() >= at
}

// collect moves what has become ready into the heap. s.mu is held.
func (set *waitSet) collect() {
	for _, i := range set.w.ready {
		set.ready.add(i)
	}
	set.w.ready = set.w.ready[:0]
}

// pop takes the ready member of lowest index. s.mu is held.
func (set *waitSet) pop() (int32, bool) {
	set.collect()
	for len(set.ready) > 0 {
		i := set.ready.takeLowest()
		if m := &set.links[i]; !m.gone {
			if m.isReady(levelExists) { // an object that was ready stays so
				return i, true
			}
			set.enroll(i) // a stream whose item somebody took meanwhile
		}
	}
	return 0, false
}

// waitFor waits for n members and returns their indices in the caller's slice, ascending. After an
// error or a timeout it returns fewer.
func (sc *scope) waitFor(
	ctx context.Context, set *waitSet, n int, linkAt func(int) link, conf *waitSettings,
) ([]int, error) {
	var got []int32
	var err error
	wctx := ctx
	if conf.bounded {
		var cancel context.CancelFunc
		wctx, cancel = context.WithTimeout(ctx, max(conf.timeout, pollGrace))
		defer cancel()
	}
	verified := false
	s := sc.s
	for {
		s.mu.Lock()
		for len(got) < n {
			i, ok := set.pop()
			if !ok {
				break
			}
			got = append(got, i)
		}
		set.w.left = n - len(got)
		set.w.done.Store(false)
		s.mu.Unlock()
		if len(got) == n || err != nil {
			break
		}
		if !verified && !set.matches(linkAt) {
			set.restore(got)
			return nil, errChanged
		}
		verified = true
		set.askForFirstItems(n - len(got))
		if err = sc.wait(wctx, ipc.BlockWait, &set.w, pollGrace); err != nil && conf.bounded && ctx.Err() == nil &&
			wctx.Err() != nil {
			err = errWaitTimeout
		}
	}
	if errors.Is(err, errWaitTimeout) {
		err = nil
	}
	return set.give(got, linkAt, err)
}

// errWaitTimeout marks, inside waitFor, that WithTimeout's time has passed. Wait does not return it.
var errWaitTimeout = errors.New("time is up")

// give removes members from the set and returns their indices in the caller's slice.
func (set *waitSet) give(got []int32, linkAt func(int) link, err error) ([]int, error) {
	slices.Sort(got)
	at := make([]int, len(got))
	for k, i := range got {
		at[k] = int(i - set.removed.before(i))
		if !set.links[i].is(linkAt(at[k])) {
			set.restore(got)
			return nil, errChanged
		}
	}
	for _, i := range got {
		set.links[i].gone = true
		set.removed.add(i)
	}
	return at, err
}

// restore puts members that pop has taken back among the ready ones.
func (set *waitSet) restore(got []int32) {
	set.s.mu.Lock()
	for _, i := range got {
		set.ready.add(i)
	}
	set.s.mu.Unlock()
}

// is reports whether the member is the object or the stream that l points to.
func (m *waitLink) is(l link) bool {
	if l.h != nil {
		return m.e == l.h.e || m.e != nil && m.e.out.Load() == moved && m.e.next.Load().adopted() == l.h
	}
	return m.st == l.st && m.e == nil
}

// matches compares the caller's slice with the members that are left.
func (set *waitSet) matches(linkAt func(int) link) bool {
	k := 0
	for i := range set.links {
		if set.links[i].gone {
			continue
		}
		if !set.links[i].is(linkAt(k)) {
			return false
		}
		k++
	}
	return true
}

// leave takes the set off all lists.
func (set *waitSet) leave() {
	set.s.mu.Lock()
	defer set.s.mu.Unlock()
	if set.left {
		return
	}
	set.left = true
	for i := range set.links {
		m, n := &set.links[i], &set.nodes[i]
		switch {
		case m.gone || n.w == nil:
		case m.st != nil:
			m.st.waiters = slices.DeleteFunc(m.st.waiters, func(x *waitNode) bool { return x == n })
		default:
			remove(&m.e.waiters, n)
		}
	}
}

// recallWait finds the set whose pending refs were returned as this slice.
func (s *attachment) recallWait(k waitKey) *waitSet {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, set := range s.waits {
		if set.key == k && !set.inUse {
			set.inUse = true
			s.waits = slices.Delete(s.waits, i, i+1)
			return set
		}
	}
	return nil
}

// keepWait keeps a set for the next call, or drops it if it is empty.
func (s *attachment) keepWait(set *waitSet, k waitKey) {
	if k.len == 0 {
		set.leave()
		return
	}
	var old *waitSet
	s.mu.Lock()
	set.inUse, set.key = false, k
	if len(s.waits) >= keptWaits {
		old = s.waits[0]
		s.waits = slices.Delete(s.waits, 0, 1)
	}
	s.waits = append(s.waits, set)
	s.mu.Unlock()
	if old != nil {
		old.leave()
	}
}

// nextOf waits for the member that becomes ready next.
func (sc *scope) nextOf(ctx context.Context, set *waitSet) (int32, error) {
	for {
		sc.s.mu.Lock()
		i, ok := set.pop()
		if ok {
			set.links[i].gone = true
			sc.s.mu.Unlock()
			return i, nil
		}
		set.w.left = 1
		set.w.done.Store(false)
		sc.s.mu.Unlock()
		set.askForFirstItems(1)
		if err := sc.wait(ctx, ipc.BlockWait, &set.w, pollGrace); err != nil {
			return 0, err
		}
	}
}
