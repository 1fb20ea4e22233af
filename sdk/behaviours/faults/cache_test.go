//go:build slow

package faults

import (
	"bytes"
	"context"
	"crypto/rand"
	"path/filepath"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/ipc"
)

var (
	noise  = raygo.Func2(noiseFn, raygo.MemoizeVersion("v1"))
	salted = raygo.Func1(saltedFn, raygo.MemoizeVersion("v1"))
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
