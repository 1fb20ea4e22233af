package mesh

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/internal/format"
)

func TestKnownPeersOutliveTheRun(t *testing.T) {
	path := filepath.Join(t.TempDir(), KnownFile)
	now := time.Now()
	k, err := OpenKnown(path, now)
	if err != nil {
		t.Fatal(err)
	}
	k.saw("old", 1, []string{"/ip4/10.0.0.1/tcp/1"}, now.Add(-2*forgetAfter))
	k.gone("old")
	k.saw("a", 1, []string{"/ip4/10.0.0.2/tcp/1"}, now.Add(-time.Hour))
	k.saw("b", 1, []string{"/ip4/10.0.0.3/tcp/1"}, now)
	k.saw("nowhere", 1, nil, now)
	if err := k.save(); err != nil {
		t.Fatal(err)
	}
	again, err := OpenKnown(path, now)
	if err != nil {
		t.Fatal(err)
	}
	all := again.ranked(now)
	if len(all) != 2 || all[0].Peer != "b" || all[1].Peer != "a" || all[1].Addrs[0] != "/ip4/10.0.0.2/tcp/1" {
		t.Errorf("the next run knows %v", all)
	}
}

func TestAFailedSaveOfKnownPeersIsRepeated(t *testing.T) {
	path := filepath.Join(t.TempDir(), KnownFile)
	k, _ := OpenKnown(path, time.Now())
	k.saw("a", 1, []string{"/ip4/127.0.0.1/tcp/1"}, time.Now())
	os.MkdirAll(filepath.Join(path, "in the way"), 0o700)
	if k.save() == nil {
		t.Fatal("it has saved over a folder")
	}
	os.RemoveAll(path)
	k.save()
	if again, err := OpenKnown(path, time.Now()); !again.Has("a") {
		t.Errorf("the peer is not in the file: %v", err)
	}
}

func TestNewcomersOfALargeClusterAreSavedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, _ := OpenKnown(filepath.Join(t.TempDir(), KnownFile), time.Now())
		peers := 0
		// joins lets a peer join before each look at the list, and counts the writes.
		joins := func(n int, also func()) (writes int) {
			for range n {
				peers++
				k.saw(fmt.Sprint(peers), 1, []string{"/ip4/10.0.0.2/tcp/1"}, time.Now())
				also()
				time.Sleep(saveEvery)
				if k.saveIsDue(time.Now()) && k.save() == nil {
					writes++
				}
			}
			return writes
		}
		if got := joins(DefaultFullMesh, func() {}); got != DefaultFullMesh {
			t.Errorf("a small cluster's joins made %d writes, want one each", got)
		}
		joins(224, func() {})
		if got := joins(32, func() {}); got != 4 {
			t.Errorf("32 joins among 256 peers made %d writes, want 4", got)
		}
		if got := joins(3, k.connected); got != 3 {
			t.Errorf("3 connected newcomers made %d writes", got)
		}
		if got := joins(3, func() { k.left(fmt.Sprint(peers-1), 1) }); got != 3 {
			t.Errorf("3 goodbyes made %d writes", got)
		}
	})
}

// A peer's rank and its expiry depend on when it was last seen.
func TestALinkedPeerIsSeenUntilItsLinkEnds(t *testing.T) {
	begin := time.Now()
	k, _ := OpenKnown(filepath.Join(t.TempDir(), KnownFile), begin)
	for _, id := range []string{"stays", "goes"} {
		k.setLinked(id, true)
		k.saw(id, 1, []string{"/ip4/10.0.0.2/tcp/1"}, begin)
	}
	k.confirmLinks(begin.Add(time.Hour))
	k.setLinked("goes", false)
	k.confirmLinks(begin.Add(2 * time.Hour))
	away := k.rankedAway(begin.Add(2 * time.Hour))
	if len(away) != 1 || away[0].Peer != "goes" || away[0].Seen.Sub(begin) != time.Hour {
		t.Errorf("away are %+v", away)
	}
	if seen := k.get("stays").Seen.Sub(begin); seen != 2*time.Hour {
		t.Errorf("the linked peer was last seen after %s", seen)
	}
}

func TestKnownPeersAreBounded(t *testing.T) {
	k, _ := OpenKnown(filepath.Join(t.TempDir(), KnownFile), time.Now())
	begin := time.Now()
	for i := range maxKnown + 10 {
		k.saw(fmt.Sprint(i), 1, make([]string, 2*maxAddrs), begin.Add(time.Duration(i)))
	}
	all := k.ranked(begin.Add(time.Hour))
	if len(all) != maxKnown || all[len(all)-1].Peer != "10" || len(all[0].Addrs) != maxAddrs {
		t.Errorf("%d peers are known, the one not seen for longest is %s, with %d addresses",
			len(all), all[len(all)-1].Peer, len(all[0].Addrs))
	}
}

func TestBadKnownPeersAreNoObstacle(t *testing.T) {
	path := filepath.Join(t.TempDir(), KnownFile)
	if err := os.WriteFile(path, []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	k, err := OpenKnown(path, time.Now())
	if err == nil || k == nil || len(k.ranked(time.Now())) != 0 {
		t.Errorf("known %v, %v", k, err)
	}
}

func TestPortOfTheLastRun(t *testing.T) {
	path := filepath.Join(t.TempDir(), portFile)
	for text, want := range map[string]string{"": "0", "4001\n": "4001", "0": "0", "70000": "0", "x": "0"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := lastPort(path); got != want {
			t.Errorf("%q gives port %s", text, got)
		}
	}
	if got := lastPort(filepath.Join(t.TempDir(), "none")); got != "0" {
		t.Errorf("no file gives port %s", got)
	}
}

func TestAMachineThatWasOffForLongForgetsNobody(t *testing.T) {
	path := filepath.Join(t.TempDir(), KnownFile)
	first := `[{"peer": "a", "addrs": ["/ip4/10.0.0.2/tcp/1"], "seen": "2020-01-01T00:00:00Z"}]`
	if err := os.WriteFile(path, []byte(first), 0o600); err != nil {
		t.Fatal(err)
	}
	if k, err := OpenKnown(path, time.Now()); err != nil || !k.Has("a") {
		t.Errorf("it knows %v, %v", k.Addrs(), err)
	}
}

func TestANewerFileOfKnownPeersIsLeftAlone(t *testing.T) {
	for _, newer := range []string{"raygo peers 2\nanything", `{"version": 2, "peers": []}`} {
		path := filepath.Join(t.TempDir(), KnownFile)
		if err := os.WriteFile(path, []byte(newer), 0o600); err != nil {
			t.Fatal(err)
		}
		k, err := OpenKnown(path, time.Now())
		if !errors.Is(err, format.ErrNewer) {
			t.Errorf("%q gives %v", newer, err)
		}
		k.saw("a", 1, []string{"/ip4/10.0.0.2/tcp/1"}, time.Now())
		if err := k.save(); err != nil {
			t.Fatal(err)
		}
		if b, _ := os.ReadFile(path); string(b) != newer {
			t.Errorf("%q became %q", newer, b)
		}
	}
}

// A server is cut off for three days, while 3,000 batch jobs come and go without a word.
func TestBatchJobsDoNotHideALostServer(t *testing.T) {
	k, _ := OpenKnown(filepath.Join(t.TempDir(), KnownFile), time.Now())
	addrs, now := []string{"/ip4/10.0.0.2/tcp/1"}, time.Now()
	k.saw("server", 1, addrs, now.Add(-7*24*time.Hour))
	k.saw("server", 1, addrs, now)
	for i := range 3000 {
		now = now.Add(3 * 24 * time.Hour / 3000)
		k.saw(fmt.Sprint(i), 1, addrs, now.Add(-10*time.Minute))
		k.saw(fmt.Sprint(i), 1, addrs, now)
	}
	var lost, turns, round []string
	for _, p := range k.ranked(now) {
		lost = append(lost, p.Peer)
	}
	dialled := map[string]bool{}
	for range maxKnown/searchOther + 1 {
		round, turns = nextRound(lost, turns)
		if !slices.Contains(round, "server") || len(round) > likeliest+searchOther {
			t.Fatalf("a round dials %v", round)
		}
		for _, id := range round {
			dialled[id] = true
		}
	}
	if len(dialled) != maxKnown {
		t.Errorf("%d of %d peers had their turn", len(dialled), maxKnown)
	}
	now = now.Add(2 * forgetAfter)
	k.saw("neighbour", 1, addrs, now)
	k.forget(now)
	if len(k.byID) > likeliest || !k.Has("server") {
		t.Errorf("a month later %d peers are known; the server: %v", len(k.byID), k.Has("server"))
	}
}
