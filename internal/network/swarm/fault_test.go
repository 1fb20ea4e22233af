package swarm

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/raygo/raygo/objects"
)

const someBlocks = 12 * objects.BlockSize

// What was verified stays when a holder dies; the rest comes from others.
func TestAHolderDiesInTheMiddle(t *testing.T) {
	w := newWorld(t)
	a, b, c := w.join("a", nil, 128<<20), w.join("b", nil, 128<<20), w.join("c", nil, 128<<20)
	data := content(1, someBlocks)
	want := a.put(object(1), data)
	b.put(object(1), data)
	half := make(chan struct{})
	a.meddle(onBlocks(func(n int, _ []byte) verdict {
		if n == 5 {
			close(half)
			w.mu.Lock()
			a.down = true
			w.mu.Unlock()
			return cut
		}
		return pass
	}))
	want.Holders = func() []string {
		select {
		case <-half:
			return []string{"a", "b"}
		default:
			return []string{"a"}
		}
	}
	res := c.mustFetch(want, data)
	if len(res.From) != 2 {
		t.Errorf("blocks came from %v, want a and b", res.From)
	}
	if st := c.Stats().Totals; st.BlocksIn > 12+st.Overtaken {
		t.Errorf("%d blocks came for an object of 12, and %d were asked of two holders: "+
			"what was here was fetched again", st.BlocksIn, st.Overtaken)
	}
}

// Nothing becomes visible when all lie, and the error says who was tried.
func TestOnlyLiars(t *testing.T) {
	w := newWorld(t)
	a, c := w.join("a", nil, 128<<20), w.join("c", nil, 128<<20)
	want := a.put(object(1), content(1, someBlocks))
	a.meddle(onBlocks(func(n int, block []byte) verdict { block[0]++; return pass }))
	_, err := c.Fetch(testContext(t), want)
	if !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), "a is not asked again") {
		t.Errorf("got %v", err)
	}
	c.gone(want.Object)
}

// The manifest of the maker is believed when the CID is not known, and no other's.
func TestOnlyTheMakerIsBelieved(t *testing.T) {
	w := newWorld(t)
	maker, other, c := w.join("maker", nil, 128<<20), w.join("other", nil, 128<<20), w.join("c", nil, 128<<20)
	data := content(1, someBlocks)
	want := maker.put(object(1), data)
	other.put(object(1), content(2, someBlocks)) // something else under this name
	want.CID, want.Maker, want.Holders = cid.Undef, "maker", from("other", "maker")
	c.mustFetch(want, data)

	want.Object = object(2)
	other.put(object(2), data)
	want.Maker, want.Holders = "nobody", from("other")
	_, err := c.Fetch(testContext(t), want)
	if !errors.Is(err, ErrLost) || !strings.Contains(err.Error(), "only its maker nobody is believed") {
		t.Errorf("got %v", err)
	}
	c.gone(object(2))
}

// A holder that says nothing more is given up, and overtaken before that.
func TestAHolderStalls(t *testing.T) {
	w := newWorld(t)
	slow, fast, c := w.join("slow", nil, 128<<20), w.join("fast", nil,
		128<<20), w.join("c", func(c *Config) { c.Stall = time.Hour }, 128<<20)
	data := content(1, someBlocks)
	want := fast.put(object(1), data)
	slow.put(object(1), data)
	var stalled atomic.Bool
	fast.opens = stalled.Load // or it could send everything before the slow one is asked
	slow.meddle(onBlocks(func(n int, _ []byte) verdict {
		if n == 1 {
			stalled.Store(true)
			return hang
		}
		return pass
	}))
	want.Holders = from("slow", "fast")
	c.mustFetch(want, data)
	if c.Stats().Totals.Overtaken == 0 {
		t.Error("nothing was asked of the other holder a second time")
	}
}

// A holder that is the only one and stalls is an error in bounded time.
func TestTheOnlyHolderStalls(t *testing.T) {
	w := newWorld(t)
	a, c := w.join("a", nil, 128<<20), w.join("c", func(c *Config) {
		c.Stall, c.GiveUp = 100*time.Millisecond, 500*time.Millisecond
	}, 128<<20)
	want := a.put(object(1), content(1, someBlocks))
	a.meddle(onBlocks(func(n int, _ []byte) verdict { return hang }))
	_, err := c.Fetch(testContext(t), want)
	if !errors.Is(err, ErrUnreachable) || !strings.Contains(err.Error(), "sent nothing for") {
		t.Errorf("got %v", err)
	}
	c.gone(want.Object)
}

// Whoever waits for bytes that nobody has is told at once.
func TestLostObjectsAreNamed(t *testing.T) {
	w := newWorld(t)
	w.join("a", nil, 64<<20)
	w.join("b", nil, 64<<20)
	c := w.join("c", func(c *Config) { c.GiveUp = time.Hour }, 64<<20)
	looked := 0
	want := Want{
		Object: object(1), CID: objects.SumBytes(content(1, someBlocks)), Size: someBlocks, Holders: from("a", "b"),
		Find: func(context.Context) []string { looked++; return []string{"b"} },
	}
	_, err := c.Fetch(testContext(t), want)
	if !errors.Is(err, ErrLost) || !strings.Contains(err.Error(), "a does not have it; b does not have it") {
		t.Errorf("got %v", err)
	}
	if looked == 0 {
		t.Error("nobody looked further")
	}
	c.gone(want.Object)

	want.Holders, want.Find = nil, nil
	if _, err := c.Fetch(testContext(t), want); !errors.Is(err, ErrLost) ||
		!strings.Contains(err.Error(), "no holder is known") {
		t.Errorf("got %v", err)
	}
}

// When the holders that are known are of no use, others are looked for.
func TestFindHelpsWhenHintsFail(t *testing.T) {
	w := newWorld(t)
	w.join("empty", nil, 64<<20)
	a, c := w.join("a", nil, 64<<20), w.join("c", nil, 64<<20)
	data := content(1, someBlocks)
	want := a.put(object(1), data)
	want.Holders = from("empty", "dead")
	want.Find = func(context.Context) []string { return []string{"a"} }
	c.mustFetch(want, data)
}

func TestUnreachableHoldersAreNamed(t *testing.T) {
	w := newWorld(t)
	c := w.join("c", func(c *Config) { c.GiveUp = 300 * time.Millisecond }, 64<<20)
	want := Want{Object: object(1), CID: objects.SumBytes(content(1, 10)), Size: 10, Holders: from("x")}
	_, err := c.Fetch(testContext(t), want)
	if !errors.Is(err, ErrUnreachable) ||
		!strings.Contains(err.Error(), "x cannot be reached: dial: x does not answer") {
		t.Errorf("got %v", err)
	}
	c.gone(want.Object)
}

// A holder that sends a few bytes now and then is not waited for without end.
func TestAHolderThatDripsIsGivenUp(t *testing.T) {
	w := newWorld(t)
	a, c := w.join("a", nil, 64<<20), w.join("c", func(c *Config) { c.GiveUp = 100 * time.Millisecond }, 64<<20)
	data := content(1, objects.BlockSize)
	want := a.put(object(1), data)
	a.serve = func(_ context.Context, st Stream, _ string) error {
		defer st.Close()
		frame := append(head{len: indexLen + len(data), typ: typeBlock, id: 1}.append(nil), 0, 0, 0, 0)
		go func() { _, _ = io.Copy(io.Discard, st) }()
		for _, b := range append(frame, data...) {
			if _, err := st.Write([]byte{b}); err != nil {
				return err
			}
			time.Sleep(5 * time.Millisecond)
		}
		return nil
	}
	if _, err := c.Fetch(testContext(t), want); !errors.Is(err, ErrUnreachable) {
		t.Errorf("got %v", err)
	}
	c.gone(want.Object)
}

// A block may take any time, provided that its parts keep coming, or those of a block before it.
func TestABlockIsAwaitedOnASlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		const giveUp = 400 * time.Millisecond
		a, c := w.join("a", nil, 64<<20), w.join("c", func(c *Config) { c.GiveUp = giveUp }, 64<<20)
		data := content(1, objects.BlockSize)
		want := a.put(object(1), data)
		a.serve = func(ctx context.Context, st Stream, from string) error {
			return a.Serve(ctx, slowStream{st, giveUp / 2}, from)
		}
		other := a.put(object(2), content(2, objects.BlockSize))
		queued := make(chan error)
		go func() {
			_, err := c.Fetch(t.Context(), other)
			queued <- err
		}()
		c.mustFetch(want, data)
		if err := <-queued; err != nil {
			t.Error(err)
		}
	})
}

// slowStream pauses before each progressBytes that it writes.
type slowStream struct {
	Stream
	pause time.Duration
}

func (s slowStream) Write(b []byte) (written int, _ error) {
	for part := range slices.Chunk(b, progressBytes) {
		time.Sleep(s.pause)
		n, err := s.Stream.Write(part)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
