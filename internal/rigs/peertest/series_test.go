//go:build slow

package peertest_test

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// Any peer tells the figures of all, and says what their machines use.
func TestFiguresOfAllPeers(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 2)
	ctx, ids := c.Peer(0).Driver(), c.IDs()
	ask := func(from time.Time) (map[string]ipc.PeerSeries, ipc.Asked) {
		of, last := map[string]ipc.PeerSeries{}, ipc.Series{}
		err := c.Peer(0).Parts(&ipc.Query{Op: ipc.QuerySeries, From: from}, func(b []byte, _ bool) error {
			last = ipc.Series{}
			err := ipc.Unmarshal(b, &last)
			for _, r := range last.Rows {
				of[r.PeerID] = r
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		return of, last.Peers
	}
	waitFor(t, "both have a point", func() bool {
		of, _ := ask(time.Time{})
		return len(of[ids[0]].Times) > 0 && len(of[ids[1]].Times) > 0
	})
	ended := func(peer string) (rate float64) {
		of, _ := ask(time.Time{})
		for _, v := range of[peer].Values["ended"] {
			rate += v
		}
		return rate
	}
	if _, err := raygo.Get(ctx, whereAmI.Options(on(ids[1])).Remote(ctx)); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the peer that ran the task counts it", func() bool { return ended(ids[1]) > 0 })
	if n := ended(ids[0]); n != 0 {
		t.Errorf("the other peer counts %v tasks a second, and ran none", n)
	}
	of, peers := ask(time.Time{})
	if peers.Asked != 2 || peers.Answered != 2 || len(of) != 2 {
		t.Errorf("%+v answered, with the figures of %d", peers, len(of))
	}
	for id, s := range of {
		last := len(s.Times) - 1
		if s.Values["memory"][last] <= 0 || s.Values["raygo_memory"][last] <= 0 {
			t.Errorf("peer %s has %+v", id, s)
		}
		after, _ := ask(time.UnixMilli(s.Times[last]))
		for _, at := range after[id].Times {
			if at <= s.Times[last] {
				t.Errorf("a point at %d is not after %d", at, s.Times[last])
			}
		}
	}
	var nodes ipc.Rows[ipc.NodeRow]
	c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryNodes}, &nodes)
	for _, r := range nodes.Rows {
		u := r.Use
		if u == nil || u.CPUs < 1 || u.CPU < 0 || u.CPU > 1 || u.Memory <= 0 || u.Memory > u.MemoryTotal ||
			u.Disk <= 0 || u.Disk > u.DiskTotal || u.OwnMemory <= 0 {
			t.Errorf("peer %s uses %+v", r.PeerID, u)
		}
	}
}
