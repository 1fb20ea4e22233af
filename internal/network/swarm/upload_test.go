package swarm

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/objects"
)

// offer gives a member a program to upload.
func (m *member) offer(program []byte) Want {
	name := objects.SumBytes(program)
	if err := os.WriteFile(filepath.Join(m.cfg.Programs, name.String()), program, 0o600); err != nil {
		m.w.t.Fatal(err)
	}
	return Want{CID: name, Size: uint64(len(program)), Maker: m.name, Holders: from(m.name)}
}

// download fetches a program and compares it.
func (m *member) download(want Want, program []byte) {
	_, err := m.Fetch(m.w.t.Context(), want)
	got, _ := os.ReadFile(filepath.Join(m.cfg.Programs, want.CID.String()))
	if err != nil || !bytes.Equal(got, program) {
		m.w.t.Errorf("%s has %d of %d bytes: %v", m.name, len(got), len(program), err)
	}
}

// uplink is a stream that shares a slow link with others.
type uplink struct {
	Stream
	turn chan struct{}
	rate int // bytes per second
}

func (u uplink) Write(b []byte) (int, error) {
	for packet := range slices.Chunk(b, 16<<10) {
		u.turn <- struct{}{}
		time.Sleep(time.Duration(len(packet)) * time.Second / time.Duration(u.rate))
		<-u.turn
		if _, err := u.Stream.Write(packet); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

// throttle limits what a member sends to the named peers, or else to all.
func (m *member) throttle(rate int, to ...string) {
	turn := make(chan struct{}, 1)
	m.serve = func(ctx context.Context, st Stream, from string) error {
		if len(to) == 0 || slices.Contains(to, from) {
			st = uplink{st, turn, rate}
		}
		return m.Serve(ctx, st, from)
	}
}

func TestAllHintsAreFollowedOnceTheUploaderIsLost(t *testing.T) {
	program := content(5, 2*objects.BlockSize)
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		laptop := w.join("laptop", nil, 8<<20)
		laptop.throttle(15e3)
		want := laptop.offer(program)
		w.join("holder", nil, 8<<20).offer(program)
		asked := target{Key: want.key(), grain: byCID}
		laptop.ledger.ask(asked, "holder", time.Now())
		for i := range maxHints - 1 {
			laptop.ledger.ask(asked, fmt.Sprint("gone", i), time.Now())
		}
		peer := w.join("peer", nil, 8<<20)
		var fetching sync.WaitGroup
		fetching.Go(func() { peer.download(want, program) })
		time.Sleep(time.Second)
		w.kill(laptop)
		fetching.Wait()
	})
}

func TestAnUploadGoesOnWhileBytesArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		laptop := w.join("laptop", nil, 8<<20)
		laptop.throttle(15e3) // a block takes longer than an object's may
		program := content(2, objects.BlockSize+1)
		want := laptop.offer(program)
		var steps atomic.Int64
		want.Progress = func() { steps.Add(1) }
		w.join("peer", nil, 8<<20).download(want, program)
		if steps.Load() < 10 {
			t.Errorf("progress was reported %d times in over a minute", steps.Load())
		}
	})
}

func FuzzDecompress(f *testing.F) {
	var c codec
	for _, size := range []int{100, objects.BlockSize + 1} {
		zeros := make([]byte, size)
		f.Add(zeros[:c.compress(zeros)])
	}
	f.Fuzz(func(t *testing.T, packed []byte) {
		buffer := takeBlock()
		defer giveBlock(buffer)
		if block, _ := c.decompress(buffer, copy(buffer[:], packed)); len(block) > objects.BlockSize {
			t.Fatalf("a block of %d bytes", len(block))
		}
	})
}

func TestCompressionDoesNotHoldUpAFastLink(t *testing.T) {
	const blocks, cost = 70, 5 * time.Millisecond
	for _, c := range []struct {
		link        time.Duration // for one block
		least, most int
	}{{time.Millisecond, 0, 8}, {40 * time.Millisecond, blocks, blocks}} {
		var p packing
		now, packed := time.Unix(1000, 0), 0
		for range blocks {
			if p.isAffordable(now) {
				p.spend(cost)
				now, packed = now.Add(cost), packed+1
			}
			now = now.Add(c.link)
		}
		if packed < c.least || packed > c.most {
			t.Errorf("at %s a block, %d of %d are compressed", c.link, packed, blocks)
		}
	}
}
