package link

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// sleeper is a IdlePolicy for a link to one other node.
type sleeper struct {
	addr     atomic.Value
	wentIdle atomic.Int32
}

func (s *sleeper) Needs(string) bool                      { return false }
func (s *sleeper) Addrs(string) []string                  { return []string{s.addr.Load().(string)} }
func (s *sleeper) CallBack(context.Context, string) error { return ErrDown }
func (s *sleeper) Resumes(string, Hello) bool             { return true }
func (s *sleeper) WentIdle(string)                        { s.wentIdle.Add(1) }
func (s *sleeper) Woke(string, Hello)                     {}

// idlePair is two nodes whose link goes idle as soon as it can. isIdle counts how often both have seen that.
func idlePair(t *testing.T) (a, b *node, isIdle func() int32) {
	k, atA, atB := keys(t, 2), &sleeper{}, &sleeper{}
	with := func(s *sleeper) func(*Config) {
		return func(c *Config) { c.Idling, c.IdleAfter, c.Silence = s, time.Nanosecond, time.Minute }
	}
	a, b = newNode(t, k[0], 0, with(atA)), newNode(t, k[1], 0, with(atB))
	atA.addr.Store(b.addr)
	atB.addr.Store(a.addr)
	connect(t, a, b)
	isIdle = func() int32 { return min(atA.wentIdle.Load(), atB.wentIdle.Load()) }
	until(t, "the link is idle", func() bool { return isIdle() > 0 })
	return a, b, isIdle
}

// sayTo sends a frame, and waits until it has arrived.
func sayTo(t *testing.T, from, to *node, text string) {
	t.Helper()
	if err := from.mesh.Send(to.name, Task, []byte(text)); err != nil {
		t.Fatal(err)
	}
	from.mesh.Flush(to.name)
	until(t, "the frame arrives", func() bool { return slices.Contains(to.got(from.name, Task), text) })
}

func TestEitherSideWakesALinkUnnoticed(t *testing.T) {
	a, b, isIdle := idlePair(t)
	for i, way := range [][2]*node{{a, b}, {b, a}} {
		sayTo(t, way[0], way[1], fmt.Sprint(i))
		until(t, "the link is idle again", func() bool { return isIdle() > int32(i+1) })
	}
	for _, n := range []*node{a, b} {
		if e, downs := n.last(false); downs > 0 {
			t.Errorf("the link went down: %s", e.reason)
		}
	}
}

func TestAnIdleLinkThatOneSideGaveUpEndsAtBoth(t *testing.T) {
	a, b, _ := idlePair(t)
	a.mesh.Drop(b.name, "it is taken for dead")
	until(t, "the link is down", func() bool { return !a.isUp(b.name) })
	connect(t, a, b)
	until(t, "the other side has a new link", func() bool { _, ups := b.last(true); return ups == 2 })
}

func TestAnIdleLinkToADeadPeerEndsWhenItIsUsed(t *testing.T) {
	a, b, _ := idlePair(t)
	b.close()
	if err := a.mesh.Send(b.name, Task, []byte("anybody there?")); err != nil {
		t.Fatal(err)
	}
	until(t, "the link is down", func() bool { return !a.isUp(b.name) })
}

func TestOnlyAnIdleLinkCountsAsHeardWithoutAFrame(t *testing.T) {
	k, later := keys(t, 2), time.Now().Add(time.Hour)
	a, b := newNode(t, k[0], 0, nil), newNode(t, k[1], 0, nil)
	if a.mesh.HasHeard(b.name, time.Unix(0, 0)) {
		t.Error("a peer without a link counts as heard")
	}
	connect(t, a, b)
	sent := time.Now()
	sayTo(t, b, a, "hello")
	if !a.mesh.HasHeard(b.name, sent) || a.mesh.HasHeard(b.name, later) {
		t.Error("a frame does not count for the time at which it came")
	}
	a, b, _ = idlePair(t)
	until(t, "an idle link counts as heard", func() bool { return a.mesh.HasHeard(b.name, later) })
}
