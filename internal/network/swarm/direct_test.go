package swarm

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/objects"
)

// made stores an object and returns a wish to fetch it directly.
func (m *member) made(id model.ObjectID, b []byte) Want {
	w := m.put(id, b)
	w.Direct = true
	w.Maker = m.name
	return w
}

func withLanes(c *Config) {
	c.DialLane = c.Dial
	c.Lanes = 4
}

// wire carries so many bytes a second, for all streams that share it.
type wire struct {
	rate   float64
	writes atomic.Int64

	mu   sync.Mutex
	free time.Time
}

func (w *wire) carry(n int) {
	w.writes.Add(1)
	w.mu.Lock()
	wait := max(time.Until(w.free), 0) + time.Duration(float64(n)/w.rate*float64(time.Second))
	w.free = time.Now().Add(wait)
	w.mu.Unlock()
	time.Sleep(wait)
}

type wired struct {
	Stream
	wire *wire
}

func (s wired) Write(b []byte) (int, error) {
	s.wire.carry(len(b))
	return s.Stream.Write(b)
}

// sendOver puts each stream that a member serves on a wire.
func (m *member) sendOver(wireOfStream func() *wire) {
	m.serve = func(ctx context.Context, st Stream, from string) error {
		return m.Serve(ctx, wired{st, wireOfStream()}, from)
	}
}

// uplink limits what a member sends to all others together.
func (m *member) uplink(rate float64) *wire {
	w := &wire{rate: rate}
	m.sendOver(func() *wire { return w })
	return w
}

func TestNobodyHashesWhatComesFromItsMaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b := w.join("a", nil, 16<<20), w.join("b", withLanes, 64<<20)
		var wants []Want
		for n, size := range []int{someBlocks + 7, 0, 1, 5000, objects.BlockSize, objects.BlockSize + 1, someBlocks} {
			wants = append(wants, a.made(object(uint32(n)), content(uint32(n), size)))
		}
		for n, want := range wants { // the first is spilled
			b.mustFetch(want, content(uint32(n), int(want.Size)))
		}
		if hashed, checked := a.store.Usage().Hashed, b.Stats().Totals.BytesChecked; hashed != 0 || checked != 0 {
			t.Errorf("the maker hashed %d objects, and the reader %d bytes", hashed, checked)
		}
		if c, err := b.store.CID(t.Context(), object(0)); err != nil || c != wants[0].CID {
			t.Errorf("the copy is named %s: %v", c, err)
		}
	})
}

func TestSmallObjectsTravelTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const count = 1000
		w := newWorld(t)
		a, b := w.join("a", nil, 128<<20), w.join("b", withLanes, 128<<20)
		link := a.uplink(100e6)
		var wg sync.WaitGroup
		for n := range uint32(count) {
			want := a.made(object(n), content(n, 5000))
			wg.Go(func() {
				_, err := b.Fetch(t.Context(), want)
				if err := errors.Join(err, b.differs(want.Object, content(n, 5000))); err != nil {
					t.Error(err)
				}
			})
		}
		wg.Wait()
		if writes := link.writes.Load(); writes > count/10 || a.dialed > 2 {
			t.Errorf("%d objects took %d writes on %d streams", count, writes, a.dialed)
		}
	})
}

func TestALargeTransferUsesSeveralConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rate, size = 10e6, 32 << 20
		w := newWorld(t)
		a, b := w.join("a", nil, 64<<20), w.join("b", withLanes, 64<<20)
		a.sendOver(func() *wire { return &wire{rate: rate} })
		data := content(1, size)
		began := time.Now()
		b.mustFetch(a.made(object(1), data), data)
		if got := size / time.Since(began).Seconds() / rate; got < 3.3 {
			t.Errorf("it was %.1f times as fast as one connection", got)
		}
	})
}

func TestATransferDoesWithoutLanesThatCannotBeOpened(t *testing.T) {
	w := newWorld(t)
	a := w.join("a", nil, 64<<20)
	b := w.join("b", func(c *Config) {
		c.DialLane = func(context.Context, string) (Stream, error) { return nil, errors.New("refused") }
	}, 64<<20)
	data := content(1, someBlocks)
	b.mustFetch(a.made(object(1), data), data)
}

func TestBlocksOfAThirdPeerAreChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		maker, honest, liar := w.join("maker", nil, 64<<20), w.join("honest", nil, 64<<20), w.join("liar", nil, 64<<20)
		maker.uplink(5e6)
		honest.uplink(50e6)
		data := content(1, someBlocks)
		want := maker.made(object(1), data)
		honest.put(object(1), data)
		liar.put(object(1), content(2, someBlocks))
		want.Holders = from("maker", "honest", "liar")
		c := w.join("c", nil, 64<<20)
		res := c.mustFetch(want, data)
		if st := c.Stats().Totals; st.Bans != 1 || len(res.From) != 2 {
			t.Errorf("%d bans, and blocks from %v", st.Bans, res.From)
		}
		time.Sleep(time.Minute)
	})
}

func TestTwoResultsOfOneTaskAreNotMixed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b := w.join("a", nil, 64<<20), w.join("b", nil, 64<<20)
		a.uplink(5e6)
		want := a.made(object(1), content(1, someBlocks))
		time.AfterFunc(time.Second, func() {
			a.store.Delete(object(1))
			a.put(object(1), content(2, someBlocks))
		})
		if _, err := b.Fetch(t.Context(), want); !errors.Is(err, errRemade) {
			t.Errorf("got %v", err)
		}
		b.gone(object(1))
		b.mustFetch(want, content(2, someBlocks))
	})
}

func TestADirectFetchSoonGivesUpOnItsMaker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		a, b := w.join("a", nil, 64<<20), w.join("b", nil, 64<<20)
		want := a.made(object(1), content(1, 5000))
		w.kill(a)
		began := time.Now()
		if _, err := b.Fetch(t.Context(), want); err == nil || time.Since(began) > time.Second {
			t.Errorf("after %v: %v", time.Since(began), err)
		}
	})
}

func TestAManifestComesWithoutTheBytes(t *testing.T) {
	w := newWorld(t)
	a, b := w.join("a", nil, 64<<20), w.join("b", nil, 64<<20)
	for n, size := range []int{5000, someBlocks} {
		made := a.put(object(uint32(n)), content(1, size))
		m, err := b.Manifest(testContext(t), Want{Object: made.Object, Size: made.Size, Maker: "a"})
		if err != nil || m.CID() != made.CID || b.Stats().Totals.BytesIn != 0 {
			t.Errorf("%d bytes are named %s: %v", size, m.CID(), err)
		}
	}
	if _, err := b.Manifest(testContext(t), Want{Object: object(9), Size: 1, Maker: "a"}); !errors.Is(err, ErrLost) {
		t.Errorf("got %v", err)
	}
}
