//go:build slow

package platforms

import (
	"bytes"
	"context"
	"flag"
	"iter"
	"math"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

var enabled = flag.Bool("platforms", false, "build for linux/386 and run a cluster of two platforms")

func TestMain(m *testing.M) {
	if os.Getenv("RAYGO_WORKER_FD") != "" {
		_, _, err := raygo.Init(context.Background())
		panic(err) // a worker's Init does not return
	}
	os.Exit(m.Run())
}

var (
	archOf    = raygo.Func0(arch)
	archsOf   = raygo.Func1(archs)
	addToEach = raygo.Func2(addToEachFn)
	repeat    = raygo.Func2(repeatFn)
	countTo   = raygo.Gen1(countUp)
)

func on(peer string) raygo.Option { return raygo.Strategy(raygo.NodeAffinity(peer, false)) }

func arch(context.Context) (string, error) { return runtime.GOOS + "/" + runtime.GOARCH, nil }

func archs(ctx context.Context, peers []string) ([]string, error) {
	var refs []raygo.Ref[string]
	for _, p := range peers {
		refs = append(refs, archOf.Options(on(p)).Remote(ctx))
	}
	return raygo.GetAll(ctx, refs)
}

func repeatFn(_ context.Context, b []byte, n int) ([]byte, error) { return bytes.Repeat(b, n), nil }

func countUp(_ context.Context, n int) iter.Seq2[int, error] {
	return func(yield func(int, error) bool) {
		for i := 0; i < n && yield(i, nil); i++ {
		}
	}
}

func addToEachFn(_ context.Context, all []int, n int) (sums []int, _ error) {
	for _, v := range all {
		sums = append(sums, v+n)
	}
	return sums, nil
}

// intsTravel sends ints to a 32-bit peer and back. One that does not fit is an error.
func intsTravel(ctx context.Context, t *testing.T, peer string) {
	t.Helper()
	add := addToEach.Options(on(peer))
	for _, n := range []int{1, 100_000} { // in a frame, and through the store
		got, err := raygo.Get(ctx, add.Remote(ctx, slices.Repeat([]int{-5, 7, 1 << 30}, n), 1))
		if err != nil || !slices.Equal(got, slices.Repeat([]int{-4, 8, 1<<30 + 1}, n)) {
			t.Errorf("%d ints come back as %v: %v", 3*n, got[:min(3, len(got))], err)
		}
	}
	for _, ref := range []raygo.Ref[[]int]{add.Remote(ctx, []int{math.MaxInt}, 0), add.Remote(ctx, nil, math.MaxInt)} {
		if got, err := raygo.Get(ctx, ref); err == nil || !strings.Contains(err.Error(), "overflows") {
			t.Errorf("an int of 64 bits gives %v, %v", got, err)
		}
	}
}

// A cluster of two platforms, of which this machine runs both: with a build for
// each, tasks run on both peers, each from its own; with one, the other peer
// takes none, and the task that wants it says what command adds the build.
func TestPeersOfTwoPlatforms(t *testing.T) {
	if !*enabled {
		t.Skip("it compiles the peer for a second platform: pass -platforms, or run .ci/run platforms")
	}
	const other = "linux/386"
	own := runtime.GOOS + "/" + runtime.GOARCH
	if own != "linux/amd64" {
		t.Skipf("this machine is %s: a second platform that runs here too is known for linux/amd64 only", own)
	}
	program := peertest.Build(t, other, "test -c", "github.com/raygo/raygo/internal/rigs/peertest/platforms")
	if out, err := exec.Command(program, "-test.list", "^$").CombinedOutput(); err != nil {
		t.Skipf("this machine does not run programs of 32 bits (its kernel lacks CONFIG_IA32_EMULATION, "+
			"or is told not to): %v %s", err, out)
	}
	c := peertest.Cluster(t, 2, peertest.Options{Platform: func(i int) string { return [...]string{"", other}[i] }})
	ids := c.IDs()
	var rows ipc.Rows[ipc.NodeRow]
	c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryNodes}, &rows)
	for i := range rows.Rows {
		want := own
		if rows.Rows[i].PeerID == ids[1] {
			want = other
		}
		if got := rows.Rows[i].Platform; got != want {
			t.Errorf("peer %s is of platform %s, not %s", rows.Rows[i].PeerID, got, want)
		}
	}

	t.Run("both", func(t *testing.T) {
		t.Setenv("RAYGO_BINARIES", other+"="+program)
		ctx := c.Peer(0).DriverFor(t)
		for i, want := range []string{own, other} {
			if got, err := raygo.Get(ctx, archOf.Options(on(ids[i])).Remote(ctx)); err != nil || got != want {
				t.Errorf("on peer %d it ran as %q: %v", i, got, err)
			}
		}
		var refs []raygo.Ref[string]
		for range 10 {
			refs = append(refs, archOf.Options(raygo.Strategy(raygo.Spread())).Remote(ctx))
		}
		ran, err := raygo.GetAll(ctx, refs)
		if err != nil || !slices.Contains(ran, own) || !slices.Contains(ran, other) {
			t.Errorf("they ran as %v: %v", ran, err)
		}
		// It had its build from the owner, block by block.
		var own ipc.NodeRow
		c.Peer(1).Ask(&ipc.Query{Op: ipc.QueryResources}, &own)
		size, fetched := sizeOfFile(t, program), int64(0)
		for _, l := range own.Links {
			fetched += l.Fetched
		}
		if fetched < size/5 { // Its blocks are compressed.
			t.Errorf("it fetched %d bytes, the program has %d", fetched, size)
		}
		intsTravel(ctx, t, ids[1])
		// Values that are memory of the store go both ways.
		b, err := raygo.Get(ctx, repeat.Options(on(ids[1])).Remote(ctx, bytes.Repeat([]byte{1, 2, 3}, 1<<20), 2))
		if err != nil || !bytes.Equal(b, bytes.Repeat([]byte{1, 2, 3}, 2<<20)) {
			t.Fatalf("%d bytes: %v", len(b), err)
		}
		if ran, err = raygo.Get(ctx, archsOf.Options(on(ids[1])).Remote(ctx, ids)); err != nil || ran[1] != other {
			t.Errorf("tasks of a task there ran as %v: %v", ran, err)
		}
		sum := 0
		for v, err := range countTo.Options(on(ids[1])).Remote(ctx, 100).Values(ctx) {
			if err != nil {
				t.Fatal(err)
			}
			sum += v
		}
		if sum != 4950 {
			t.Errorf("a stream from there: %d", sum)
		}
	})

	t.Run("one", func(t *testing.T) {
		ctx := c.Peer(0).DriverFor(t)
		var refs []raygo.Ref[string]
		for range 20 {
			refs = append(refs, archOf.Options(raygo.Strategy(raygo.Spread())).Remote(ctx))
		}
		ran, err := raygo.GetAll(ctx, refs)
		if err != nil || slices.ContainsFunc(ran, func(p string) bool { return p != own }) {
			t.Errorf("they ran as %v: %v", ran, err)
		}
		ref := archOf.Options(on(ids[1])).Remote(ctx)
		id := ref.ID()[:40]
		for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
			var x ipc.Explanation
			err := c.Peer(0).Asked(&ipc.Query{Op: ipc.QueryExplain, ID: id}, &x)
			reasons := strings.Join(x.Decisions, "\n") + x.Task.Reason
			if strings.Contains(reasons, "raygo run --platform "+other) {
				break
			}
			if time.Now().After(end) {
				t.Fatalf("explain does not name the command that adds the platform: %q, %v", reasons, err)
			}
		}
		if _, err := raygo.Cancel(ctx, ref); err != nil {
			t.Error(err)
		}
	})
}

func sizeOfFile(t *testing.T, path string) int64 {
	t.Helper()
	st, err := os.Stat(path)
	if err != nil {
		t.Fatal(err)
	}
	return st.Size()
}
