//go:build slow

package faults

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var (
	noise  = raygo.Func2(noiseFn, raygo.MemoizeVersion("v1"), raygo.Inputs())
	padded = raygo.Func1(paddedFn, raygo.MemoizeVersion("v1"), raygo.Inputs())
	local  = raygo.Func0(localFn)
	kept   = raygo.Func1(keptFn, raygo.MemoizeVersion("v1"))
	salted = raygo.Func1(saltedFn, raygo.MemoizeVersion("v1"), raygo.Inputs())
)

// noiseFn and saltedFn return other bytes each time that they run.
func noiseFn(_ context.Context, _ map[string]int, size int) ([]byte, error) {
	b := make([]byte, size)
	_, err := rand.Read(b)
	return b, err
}

func saltedFn(_ context.Context, b []byte) ([]byte, error) {
	return append([]byte(rand.Text()), b[:8]...), nil
}

func localFn(context.Context) (string, error) { return rand.Text(), nil }

// cachedRun has each of some peers make values of each size, and pass them on. It returns all results, by peer.
func cachedRun(t *testing.T, driver *peertest.Process, peers []string, opts ...raygo.InitOption) (all [][][]byte) {
	t.Helper()
	ctx, s := driver.Session(t, opts...)
	defer s.Close()
	for i, peer := range peers {
		var refs []raygo.Ref[[]byte]
		for _, size := range []int{16, 50_000, 200_000, 3<<20 + 1} {
			made := noise.Options(peertest.On(peer)).Remote(ctx, map[string]int{"peer": i, "a": 1, "b": 2}, size)
			refs = append(refs, made, salted.Options(peertest.On(peer)).RemoteArgs(ctx, made))
		}
		values, err := raygo.GetAll(ctx, refs)
		if err != nil {
			t.Fatal(err)
		}
		for k := range values {
			values[k] = bytes.Clone(values[k])
		}
		all = append(all, values)
	}
	return all
}

func wantReused(t *testing.T, when string, want int, before, after [][]byte) {
	t.Helper()
	reused := 0
	for i := range before {
		if bytes.Equal(before[i], after[i]) {
			reused++
		}
	}
	if reused != want {
		t.Errorf("%s, %d results were reused, want %d", when, reused, want)
	}
}

func TestCachedResultsOutlastAllPeersAndAreComputedAgainWithoutTheirs(t *testing.T) {
	t.Parallel()
	const each = 8
	c := peertest.Cluster(t, 3)
	ids := c.IDs()
	first := cachedRun(t, c.Peer(0), ids[1:])
	killTogether(c.Peer(0), c.Peer(1), c.Peer(2))
	for i := range 3 {
		c.Peer(i).Start()
	}
	c.Meet()
	for _, opts := range [][]raygo.InitOption{nil, {raygo.Detached()}} {
		again := cachedRun(t, c.Peer(1), []string{ids[0], ids[0]}, opts...)
		wantReused(t, "at the peer that has them", each, first[0], again[0])
		wantReused(t, "at another peer", each, first[1], again[1])
	}

	c.Peer(2).Kill()
	without := cachedRun(t, c.Peer(0), []string{ids[0], ids[0]})
	wantReused(t, "from the peer that is left", each, first[0], without[0])
	wantReused(t, "from the lost peer", 0, first[1], without[1])

	var report ipc.CacheReport
	c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryClearCache}, &report)
	if len(report.Rows) != 4 || len(report.Problems) != 1 {
		t.Errorf("two peers have cleared two functions each, and one is missing: %+v", report)
	}
	wantReused(t, "after they were cleared", 0, first[0], cachedRun(t, c.Peer(0), ids[:1])[0])
}

func TestNoUserGetsTheCachedResultsOfAnother(t *testing.T) {
	testmode.OnlyLinux(t, "isolation")
	t.Parallel()
	key := filepath.Join(t.TempDir(), "cluster.key")
	if _, _, err := node.CreateCluster(key); err != nil {
		t.Fatal(err)
	}
	c := peertest.Cluster(t, 1, peertest.Options{Args: []string{"--cluster-key", key}})
	var invite ipc.Invite
	c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryInvite, ID: "client"}, &invite)
	guest := c.Join(invite.Text)
	owners, guests := cachedRun(t, c.Peer(0), c.IDs()[:1])[0], cachedRun(t, guest, c.IDs()[:1])[0]
	wantReused(t, "for another user", 0, owners, guests)
	wantReused(t, "for that user again", len(guests), guests, cachedRun(t, guest, c.IDs()[:1])[0])
	guest.Ask(&ipc.Query{Op: ipc.QueryClearCache}, &ipc.CacheReport{})
	wantReused(t, "after another user has cleared", len(owners), owners, cachedRun(t, c.Peer(0), c.IDs()[:1])[0])
}

// paddedFn returns a file's content, and then many random bytes.
func paddedFn(ctx context.Context, path string) ([]byte, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	padding, err := noiseFn(ctx, nil, 200_000)
	return append(content, padding...), err
}

func TestACachedResultFollowsTheFileThatItsCallDeclares(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 2)
	path := filepath.Join(t.TempDir(), "counts.txt")
	run := func(content string, peer int) [][]byte {
		t.Helper()
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		ctx, s := c.Peer(0).Session(t)
		defer s.Close()
		declared := padded.Options(raygo.Inputs(path), peertest.On(c.IDs()[peer]), raygo.MaxRetries(0))
		got, err := raygo.Get(ctx, declared.Remote(ctx, path))
		if err != nil || !bytes.HasPrefix(got, []byte(content)) {
			t.Fatalf("got %.5q for %q: %v", got, content, err)
		}
		return [][]byte{bytes.Clone(got)}
	}
	north := run("north", 1)
	wantReused(t, "when another peer compares the file", 1, north, run("north", 0))
	south := run("south", 0)
	wantReused(t, "of two for one call", 1, south, run("south", 1))
	wantReused(t, "when the file is as before", 1, north, run("north", 1))
}

var keptFiles sync.Map

// keptFn returns what a file had when this process first read it.
func keptFn(_ context.Context, path string) (any, error) {
	content, err := os.ReadFile(path)
	first, _ := keptFiles.LoadOrStore(path, string(content))
	return first, err
}

func TestNoResultIsStoredUnderAnInputThatItsWorkerHasSeenChange(t *testing.T) {
	t.Parallel()
	p, path := peertest.Cluster(t, 1).Peer(0), filepath.Join(t.TempDir(), "table")
	job := func(contents ...string) (last any) {
		ctx, s := p.Session(t)
		defer s.Close()
		for _, content := range contents {
			err := os.WriteFile(path, []byte(content), 0o600)
			if err == nil {
				last, err = raygo.Get(ctx, kept.Options(raygo.Inputs(path)).Remote(ctx, path))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		return last
	}
	job("old", "new")
	if got := job("new"); got != "new" {
		t.Errorf("the next job got %q from a file with \"new\"", got)
	}
}

func TestWithoutInputsOnlyOneJobReusesAResult(t *testing.T) {
	t.Parallel()
	p := peertest.Cluster(t, 1).Peer(0)
	for name, option := range map[string]raygo.Option{"memory": raygo.Memoize(), "disk": raygo.MemoizeVersion("v1")} {
		results := map[string]int{}
		for range 2 {
			ctx, s := p.Session(t)
			for range 2 {
				result, err := raygo.Get(ctx, local.Options(option).Remote(ctx))
				if err != nil {
					t.Fatal(err)
				}
				results[result]++
			}
			s.Close()
		}
		if len(results) != 2 {
			t.Errorf("%s: two jobs with two calls each have got %v", name, results)
		}
	}
}

func TestAPeerThatComesLateUsesItsCache(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 2, peertest.Options{
		Each: func(i int) []string { return []string{"--resources", fmt.Sprintf("peer%d=1", i)} },
	})
	holder := c.Peer(1)
	late := noise.Options(raygo.Resource("peer1", 1))
	ctx, s := c.Peer(0).Session(t)
	defer s.Close()
	first, err := raygo.Get(ctx, late.Remote(ctx, nil, 16))
	if err != nil {
		t.Fatal(err)
	}
	holder.Kill()
	waiting := late.Remote(ctx, nil, 16)
	if _, err := raygo.Get(ctx, noise.Remote(ctx, nil, 17)); err != nil { // Lookups end in their order.
		t.Fatal(err)
	}
	holder.Start()
	c.Meet()
	if again, err := raygo.Get(ctx, waiting); err != nil || !bytes.Equal(first, again) {
		t.Errorf("got %x, and %x is cached: %v", again, first, err)
	}
}
