//go:build slow

package behaviours

import (
	"errors"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

func TestBackpressure(t *testing.T) {
	p := peertest.Start(t, node.Config{})
	for _, n := range []int{1, 2, 3, 5, 7, 10, 15} { // behaviour 194
		t.Run(strconv.Itoa(n), func(t *testing.T) {
			ctx := p.DriverFor(t)
			dir := t.TempDir()
			taken := 0
			for v, err := range marks.Options(raygo.Backpressure(n, 1<<30)).Remote(ctx, 60, dir).Values(ctx) {
				if err != nil || v != taken {
					t.Fatalf("item %d: %d, %v", taken, v, err)
				}
				taken++
				// The producer begins an item only once there is room for it.
				if ahead := taken + n + 1; fileExists(filepath.Join(dir, strconv.Itoa(ahead))) {
					t.Fatalf("item %d was begun when %d were taken", ahead, taken)
				}
			}
			if taken != 60 {
				t.Fatalf("%d items", taken)
			}
		})
	}
	t.Run("the default gives way to a generator that waits for the CPU", func(t *testing.T) {
		dir := t.TempDir()
		ctx := peertest.Start(t, node.Config{CPUs: 1}).DriverFor(t)
		s := marks.Remote(ctx, 300, dir)
		t.Cleanup(blobs.Remote(ctx, 1, 2).Close)
		eventually(t, "the producer ends", func() bool { return fileExists(filepath.Join(dir, "ended")) })
		got, err := collect(t, s.Values(ctx))
		if err != nil {
			t.Fatal(err)
		}
		wantInts(t, got, 300)
	})
	t.Run("an awaited generator passes those that nobody waits for", func(t *testing.T) {
		dir, lastDir := t.TempDir(), t.TempDir() // They are removed after the peer has stopped.
		ctx := peertest.Start(t, node.Config{CPUs: 1}).DriverFor(t)
		for _, in := range []string{dir, dir, dir, dir, lastDir} {
			t.Cleanup(marks.Remote(ctx, 1<<20, in).Close)
		}
		got, err := collect(t, marks.Remote(ctx, 3, dir).Values(ctx))
		if err != nil {
			t.Fatal(err)
		}
		wantInts(t, got, 3)
		if _, _, err := raygo.Wait(ctx, []*raygo.Stream[int]{marks.Remote(ctx, 1, dir)}, 1); err != nil {
			t.Fatal(err)
		}
		if fileExists(filepath.Join(lastDir, "0")) {
			t.Fatal("a generator that nobody waits for has started")
		}
	})
	t.Run("a wait for many endless generators starts them all", func(t *testing.T) {
		dir := t.TempDir()
		ctx := peertest.Start(t, node.Config{CPUs: 1}).DriverFor(t)
		streams := make([]*raygo.Stream[int], 6)
		for i := range streams {
			streams[i] = marks.Remote(ctx, 1<<20, dir)
			t.Cleanup(streams[i].Close)
		}
		if _, _, err := raygo.Wait(ctx, streams, len(streams)); err != nil {
			t.Fatal(err)
		}
		if fileExists(filepath.Join(dir, "65535")) {
			t.Fatal("a generator kept its CPU until its final limit")
		}
	})
	t.Run("dropped", func(t *testing.T) { // behaviour 196
		ctx := p.DriverFor(t)
		dir := t.TempDir()
		s := marks.Options(raygo.Backpressure(2, 1<<30)).Remote(ctx, 1000, dir)
		eventually(t, "the producer begins", func() bool { return fileExists(filepath.Join(dir, "0")) })
		s.Close()
		eventually(t, "the producer ends", func() bool { return fileExists(filepath.Join(dir, "ended")) })
	})
	t.Run("cancelled", func(t *testing.T) { // behaviour 185, behaviour 198
		ctx := p.DriverFor(t)
		dir := t.TempDir()
		s := marks.Options(raygo.Backpressure(3, 1<<30)).Remote(ctx, 1000, dir)
		eventually(t, "the producer is held up", func() bool { return fileExists(filepath.Join(dir, "2")) })
		if out, err := raygo.Cancel(ctx, s); err != nil || out != raygo.Stopped {
			t.Fatalf("cancel: %v, %v", out, err)
		}
		got, err := collect(t, s.Values(ctx))
		if !errors.Is(err, raygo.ErrTaskCancelled) || len(got) < 1 {
			t.Fatalf("%d items, then %v", len(got), err)
		}
		wantInts(t, got, len(got))
	})
}

// Many items of 1 MiB pass through a store of 64 MiB to a slow consumer, and
// neither the peer and the driver (both are this process) nor the worker grow.
func TestStreamLargerThanTheStore(t *testing.T) {
	n := 500
	if testmode.Long() {
		n = 10_000
	}
	p := peertest.Start(t, node.Config{ObjectStoreMemory: 64 << 20, SpillDir: "off"})
	ctx := p.Driver()
	i := 0
	var early int64
	for b, err := range blobs.Remote(ctx, n, 1<<20).Values(ctx) {
		if err != nil {
			t.Fatalf("item %d: %v", i, err)
		}
		if len(b) != 1<<20 || b[0] != byte(i) || b[len(b)-1] != byte(i>>8) {
			t.Fatalf("item %d is not what was yielded", i)
		}
		if i == n/10 {
			early = liveHeap()
		}
		i++
	}
	if i != n {
		t.Fatalf("%d items", i)
	}
	if grown := liveHeap() - early; grown > 32<<20 {
		t.Errorf("peer and driver grew by %d MiB", grown>>20)
	}
	var workers ipc.Rows[ipc.WorkerRow]
	p.Ask(t, &ipc.Query{Op: ipc.QueryWorkers}, &workers)
	for _, w := range workers.Rows {
		if w.RSS > 256<<20 {
			t.Errorf("worker %d has %d MiB", w.PID, w.RSS>>20)
		}
	}
}
