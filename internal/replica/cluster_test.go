package replica

import (
	"bytes"
	"errors"
	"fmt"
	"hash"
	"hash/fnv"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// cluster is peers in virtual time. The state of their job is all its entries in a row.
type cluster struct {
	t      testing.TB
	rng    *rand.Rand
	now    time.Time
	peers  []*peer
	events []event
	seen   []byte // the longest state that an owner has released
	sent   int
	trace  hash.Hash64
}

type event struct {
	at time.Time
	do func()
}

type peer struct {
	*cluster
	name   string
	log    *Log
	state  []byte
	disk   []Record
	off    bool
	hung   bool // its writes never end
	short  bool // its disk may lack records
	closed bool // its log has closed since it started
	health map[string]Health
	links  map[string]int // how often each has broken
	busy   map[string]time.Time
}

func newCluster(t testing.TB, n int, seed uint64) *cluster {
	c := &cluster{t: t, rng: rand.New(rand.NewPCG(seed, 0)), now: time.Unix(1, 0), trace: fnv.New64()}
	for i := range n {
		c.peers = append(c.peers, &peer{
			cluster: c, name: string(rune('a' + i)),
			health: map[string]Health{}, links: map[string]int{}, busy: map[string]time.Time{},
		})
	}
	t.Cleanup(func() {
		for _, p := range c.peers {
			if t.Failed() && p.log != nil {
				t.Log(p.name, p.log.id, p.log.members, p.log.store.last(), p.log.node.Status())
			}
		}
	})
	a := c.peers[0]
	a.log = Start(a, a.name, c.now)
	a.turn()
	for released := a.write("first"); !*released; {
		c.run(time.Millisecond)
	}
	return c
}

func (c *cluster) at(at time.Time, do func()) {
	i := len(c.events)
	for i > 0 && c.events[i-1].at.After(at) {
		i--
	}
	c.events = slices.Insert(c.events, i, event{at, do})
}

func (c *cluster) soon() time.Time {
	return c.now.Add(time.Duration(1+c.rng.IntN(4)) * time.Millisecond)
}

func (c *cluster) run(d time.Duration) {
	for end := c.now.Add(d); ; {
		next := event{at: end}
		for _, p := range c.peers {
			if p.log != nil && !p.log.Next().IsZero() && p.log.Next().Before(next.at) {
				next = event{p.log.Next(), p.turn}
			}
		}
		if len(c.events) > 0 && !c.events[0].at.After(next.at) {
			next, c.events = c.events[0], c.events[1:]
		}
		c.now = next.at
		if next.do == nil {
			return
		}
		next.do()
	}
}

func (p *peer) turn() {
	p.log.Run(p.now)
	if err := p.log.Err(); err != nil {
		// A leader that counts on lost entries makes a short log contradict itself. It is then replaced.
		if !errors.Is(err, ErrEnded) && !errors.Is(err, ErrDismissed) && !p.short {
			p.t.Fatalf("%s: %v", p.name, err)
		}
		p.log, p.disk, p.closed = nil, nil, !IsDamage(err)
	}
}

func (p *peer) Health(name string) Health { return p.health[name] }
func (p *peer) Reset()                    { p.state = nil }
func (p *peer) Apply(b []byte) error      { p.state = append(p.state, b...); return nil }
func (p *peer) Snapshot() []byte          { return slices.Clone(p.state) }
func (p *peer) Lead()                     {}
func (p *peer) Resign()                   {}
func (p *peer) MembersChanged()           {}

func (p *peer) Candidates() (names []string) {
	for _, q := range p.peers {
		if q != p && p.health[q.name] == Up {
			names = append(names, q.name)
		}
	}
	return names
}

func (p *peer) Send(to string, m *Message) {
	p.sent++
	fmt.Fprintln(p.trace, p.now, p.name, to, m.Kind, m.Type, m.Term, m.Index)
	q, link := p.peers[to[0]-'a'], p.links[to]
	if at := p.soon(); at.After(p.busy[to]) {
		p.busy[to] = at
	}
	p.at(p.busy[to], func() {
		if p.links[to] != link || q.off || q.health[p.name] >= Down {
			return
		}
		if m.Invites && (q.log == nil || q.log.Replaces(m)) {
			q.log, q.disk = Join(q, m), nil
		}
		if q.log != nil {
			q.log.Receive(p.name, m)
			q.turn()
		} else if r := m.Refusal(); r != nil {
			r.Closed = q.closed
			q.Send(p.name, r)
		}
	})
}

func (p *peer) Write(r *Record) bool {
	l := p.log
	p.at(p.soon(), func() {
		if p.log != l || p.hung {
			return
		}
		if r.Snapshot != nil {
			p.disk = nil
		}
		p.disk, p.short = append(p.disk, *r), r.Doubt
		l.Written()
		p.turn()
	})
	return false
}

func (p *peer) sees(q *peer, h Health) {
	if h == Dead { // An unreachable peer is suspect before it is declared dead.
		p.sees(q, Suspect)
	}
	p.health[q.name] = h
	if h >= Down {
		p.links[q.name]++
	}
	if p.log != nil {
		p.log.PeerChanged(q.name)
		p.turn()
	}
}

// link sets how p and others see each other; none means all.
func (p *peer) link(h Health, others ...*peer) {
	if others == nil {
		others = p.peers
	}
	for _, q := range others {
		if q != p && !q.off && (!p.off || h >= Down) {
			p.sees(q, h)
			q.sees(p, h)
		}
	}
}

func (p *peer) kill() {
	p.log, p.off, p.closed = nil, true, false
	p.link(Exited)
}

// lose kills a peer, and tells the others that it is permanently lost.
func (p *peer) lose() {
	p.kill()
	p.link(Lost)
}

func (p *peer) restart() {
	p.off = false
	for _, q := range p.peers {
		p.health[q.name] = Down
		p.links[q.name]++
	}
	if p.disk != nil {
		p.log = Restore(p, p.disk)
		if p.short {
			p.log.MayLackEntries()
		}
		p.turn()
	}
	p.link(Up)
}

func (p *peer) owns() bool { return p.log != nil && p.log.Term() != 0 }

// write appends an entry. Its release must not contradict any release before it.
func (p *peer) write(entry string) (released *bool) {
	p.state, p.log.Batch = append(p.state, entry...), append(p.log.Batch, entry...)
	state, before := p.state, p.seen
	released = new(false)
	p.log.Hold(func() {
		if !bytes.HasPrefix(state, before) || !bytes.HasPrefix(state, p.seen) && !bytes.HasPrefix(p.seen, state) {
			p.t.Fatalf("%s released %.200q after %.200q", p.name, state, p.seen)
		}
		*released = true
		if len(state) > len(p.seen) {
			p.seen = state
		}
	})
	p.turn()
	return released
}

// working returns the peer that can commit, after a while, or nil.
func (c *cluster) working() *peer {
	c.run(time.Minute)
	for _, p := range c.peers {
		if p.owns() {
			released := p.write(p.name)
			c.run(time.Second)
			if *released {
				return p
			}
		}
	}
	return nil
}

func (c *cluster) mustWork() *peer {
	c.t.Helper()
	p := c.working()
	if p == nil {
		c.t.Fatal("nobody can commit")
	}
	return p
}

func (c *cluster) mustWait() {
	c.t.Helper()
	if p := c.working(); p != nil {
		c.t.Fatalf("%s goes on", p.name)
	}
}

// mustRest checks that n peers have the released state, and that they neither speak nor set timers.
func (c *cluster) mustRest(n int) {
	c.t.Helper()
	c.run(time.Minute)
	sent, have := c.sent, 0
	c.run(time.Hour)
	for _, p := range c.peers {
		if p.log == nil {
			continue
		}
		have++
		if !bytes.Equal(p.state, c.seen) || !p.log.Next().IsZero() {
			c.t.Fatalf("%s has %.99q, not %.99q, or a timer: %v", p.name, p.state, c.seen, p.log.Next())
		}
	}
	if have != n || c.sent != sent {
		c.t.Fatalf("%d copies, want %d; %d messages at rest", have, n, c.sent-sent)
	}
}
