//go:build slow

package compat

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/mesh"
)

// must ends a test on an error: must(f())(t).
func must[T any](value T, err error) func(*testing.T) T {
	return func(t *testing.T) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return value
	}
}

func TestStoredMembershipIsValidAtItsTime(t *testing.T) {
	eachRelease(t, withKeys, func(t *testing.T, r release) {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(must(time.Parse(time.RFC3339, r.fact(t, "time")))(t).Add(time.Minute)))
			key, _, _ := crypto.GenerateEd25519Key(nil) // The cluster's key admits any peer.
			first := must(member.Open(t.Context(), member.OpenConfig{
				Key: key, Dir: r.path("first/raygo/keys/cluster"), KeyFile: r.path("key"),
			}))(t)

			second := must(peer.Decode(r.peerID(t, "second")))(t)
			joined := must(member.Kept(r.path("second/raygo/keys/cluster")))(t)
			if err := first.Check(second, joined.Cert); err != nil {
				t.Errorf("the second peer's certificate: %v", err)
			}
			if !first.Denied(must(peer.Decode(r.peerID(t, "expelled")))(t)) {
				t.Error("the expelled peer is no longer denied")
			}
			inviter := must(member.NewInviter(member.InviterConfig{
				Authority: first.Authority, Membership: first.Membership, Store: first.Store,
			}))(t)
			if inviter.Open() != 1 {
				t.Errorf("%d invites are open, want 1", inviter.Open())
			}
			equal(t, "the invite's cluster", must(member.ParseInvite(r.fact(t, "invite")))(t).ClusterID(),
				first.ClusterID())
			if r.since(withActors) {
				equal(t, "the token's cluster", must(member.ParseToken(r.fact(t, "token")))(t).ClusterID(),
					first.ClusterID())
			}
			known := must(mesh.OpenKnown(r.path("second/raygo/peers.json"), time.Now()))(t)
			if !known.Has(r.peerID(t, "first")) {
				t.Error("peers.json lacks the first peer")
			}
		})
	})
}

// Every line must be read. The decisions are the checkout's own, and may differ from the release's.
func TestStoredRecordingsReplay(t *testing.T) {
	eachRelease(t, withJobs, func(t *testing.T, r release) {
		m := r.machine(t, "first")
		for _, name := range []string{"tasks.recording", "jobs.recording"} {
			if replayed := m.raygo(t, "debug", "replay", r.path(name)); !strings.Contains(replayed, "submit") {
				t.Errorf("%s replays without its calls:\n%s", name, replayed)
			}
		}
	})
}

// A file stands for the bill of the rented machine, and the stored --remove command deletes it.
func TestAMachineThatWasRentedIsShownAndRemoved(t *testing.T) {
	eachRelease(t, withActors, func(t *testing.T, r release) {
		m := r.machine(t, "renter")
		host := must(os.Hostname())(t)
		if err := os.Rename(r.path("renter/raygo/up/frozen"), r.path("renter/raygo/up/"+host)); err != nil {
			t.Fatal(err)
		}
		bills := must(filepath.Glob(r.path("renter/*.bill")))(t)
		if len(bills) != 1 {
			t.Fatalf("want one bill, not %v", bills)
		}
		name := strings.TrimSuffix(filepath.Base(bills[0]), ".bill")
		if shown := m.raygo(t, "up"); !strings.Contains(shown, name) {
			t.Errorf("raygo up does not show %s:\n%s", name, shown)
		}
		m.raygo(t, "down")
		if _, err := os.Stat(bills[0]); err == nil {
			t.Error("raygo down has left the machine")
		}
	})
}
