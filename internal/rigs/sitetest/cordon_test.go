//go:build slow

package sitetest

import (
	"context"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// A clerk is an actor that has its work done by tasks.
type clerk struct{ moves byte }

func (c *clerk) MarshalBinary() ([]byte, error) { return []byte{c.moves}, nil }
func (c *clerk) UnmarshalBinary(b []byte) error { c.moves = b[0] + 1; return nil }

func (c *clerk) moved(context.Context) (byte, error) { return c.moves, nil }

func newClerkFn(context.Context) (*clerk, error) { return &clerk{}, nil }

func (*clerk) where(ctx context.Context) (string, error) { return raygo.Info(ctx).Peer, nil }

func (*clerk) delegate(ctx context.Context) (string, error) { return useCardFn(ctx) }

func useCardFn(ctx context.Context) (string, error) {
	return raygo.Get(ctx, whereAfter.Options(onCard).Remote(ctx, time.Second))
}

// handOutFn returns the ref of a task that has not run.
func handOutFn(ctx context.Context) ([]raygo.Ref[string], error) {
	slow := whereAfter.Remote(ctx, 2*time.Second)
	return []raygo.Ref[string]{passOnPeer.Options(onCard).RemoteArgs(ctx, slow)}, nil
}

func passOnFn(_ context.Context, peer string) (string, error) { return peer, nil }

// needLaterFn waits until its peer is cordoned, and then needs something.
func needLaterFn(ctx context.Context, need string, given []raygo.Ref[string]) (string, error) {
	time.Sleep(10 * time.Second)
	switch need {
	case "child":
		return useCardFn(ctx)
	case "plain child":
		return raygo.Get(ctx, whereAfter.Remote(ctx, time.Second))
	case "grandchild":
		return raygo.Get(ctx, useCard.Remote(ctx))
	case "given ref":
		return raygo.Get(ctx, given[0])
	case "returned ref":
		refs, err := raygo.Get(ctx, handOut.Remote(ctx))
		if err != nil {
			return "", err
		}
		return raygo.Get(ctx, refs[0])
	case "new actor":
		return raygo.Get(ctx, clerkDelegate.Remote(ctx, newClerk.Options(onCard, raygo.Checkpoint(0)).Remote(ctx)))
	case "group", "ready group":
		g, err := raygo.GroupSpec{Bundles: []raygo.Bundle{{"CPU": 1, "card": 1}}}.Reserve(ctx)
		if err == nil && need == "ready group" {
			err = g.Ready(ctx)
		}
		if err != nil {
			return "", err
		}
		return raygo.Get(ctx, whereAfter.Options(raygo.InGroup(g, 0)).Remote(ctx, time.Second))
	}
	a, err := raygo.GetActor[*clerk](ctx, "clerk")
	if err != nil {
		return "", err
	}
	return raygo.Get(ctx, clerkDelegate.Remote(ctx, a))
}

var (
	// onCard asks for what only the peer "leaving" has.
	onCard        = raygo.Resource("card", 1)
	newClerk      = raygo.Actor0(newClerkFn)
	clerkWhere    = raygo.Method0((*clerk).where)
	clerkMoves    = raygo.Method0((*clerk).moved)
	clerkDelegate = raygo.Method0((*clerk).delegate)
	useCard       = raygo.Func0(useCardFn)
	handOut       = raygo.Func0(handOutFn)
	passOnPeer    = raygo.Func1(passOnFn)
	needLater     = raygo.Func2(needLaterFn, onCard, raygo.MaxRetries(0))
)

// runWithCard runs f at a site of the peers "first" and "leaving".
func runWithCard(t *testing.T, f func(s *site)) {
	runSite(t, hosts.Config{Link: hosts.Link{Latency: time.Millisecond}}, func(s *site) {
		s.start("first", node.Config{ClusterKeyFile: s.key, CPUs: 2})
		s.start("leaving", node.Config{
			ClusterKeyFile: s.key, Bootstrap: []string{s.addr("first")}, CPUs: 4,
			Resources: map[string]float64{"card": 8},
		})
		s.whole()
		f(s)
	})
}

func (s *site) startClerk(ctx context.Context, opts ...raygo.Option) raygo.Actor[*clerk] {
	a := newClerk.Options(append(opts, raygo.Named("clerk"))...).Remote(ctx)
	got(ctx, s, clerkWhere.Remote(ctx, a))
	return a
}

func (s *site) preferLeaving() raygo.Option {
	return raygo.Strategy(raygo.NodeAffinity(s.id("leaving"), true))
}

// Invariant 19.
func TestACordonedPeerServesWhatItsTasksWaitFor(t *testing.T) {
	saved := raygo.Checkpoint(0)
	needs := []string{
		"child", "plain child", "grandchild", "given ref", "returned ref", "new actor", "group", "ready group",
		"actor", "saved actor", "saved actor without room", "foreign actor", "foreign saved actor",
	}
	for _, owner := range []string{"first", "leaving"} {
		for _, need := range needs {
			t.Run(owner+"/"+need, func(t *testing.T) {
				runWithCard(t, func(s *site) {
					ctx, _ := s.mustSession(owner, inShop)
					other, _ := s.mustSession("first", inShop)
					fillFirst := whereAfter.Options(s.onlyAt("first"), raygo.NumCPUs(2))
					var given []raygo.Ref[string]
					var kept []any
					switch need {
					case "plain child":
						kept = append(kept, fillFirst.Remote(other, time.Hour))
					case "given ref":
						late := passOnPeer.Options(onCard).RemoteArgs(ctx, fillFirst.Remote(ctx, 12*time.Second))
						given = append(given, passOnPeer.RemoteArgs(ctx, late))
					case "actor":
						kept = append(kept, s.startClerk(ctx, onCard))
					case "saved actor":
						kept = append(kept, s.startClerk(ctx, onCard, saved))
					case "saved actor without room":
						kept = append(kept, fillFirst.Remote(other, time.Hour))
						kept = append(kept, s.startClerk(ctx, raygo.NumCPUs(1), s.preferLeaving(), saved))
					case "foreign actor":
						kept = append(kept, s.startClerk(other, s.onlyAt("first")))
					case "foreign saved actor":
						kept = append(kept, s.startClerk(other, onCard, saved, raygo.KeepAlive()))
					}
					defer runtime.KeepAlive(kept)
					ref := needLater.Remote(ctx, need, given)
					time.Sleep(5 * time.Second)
					s.check(s.running["leaving"].Drain(s.T.Context()))
					got(ctx, s, ref)
				})
			})
		}
	}
}

// orderDrain does at one peer what raygo drain does about another.
func (s *site) orderDrain(at, about string, r ipc.DrainRequest) (row ipc.NodeRow, err error) {
	err = s.asked(at, ipc.Query{Op: ipc.QueryDrain, ID: s.id(about), Drain: &r}, &row)
	return row, err
}

// cordonLeaving gives that peer a long task, and drains it by command.
func (s *site) cordonLeaving(ctx context.Context) raygo.Ref[string] {
	long := whereAfter.Options(onCard, raygo.MaxRetries(0)).Remote(ctx, 90*time.Second)
	time.Sleep(time.Second)
	row, err := s.orderDrain("first", "leaving", ipc.DrainRequest{Timeout: time.Hour})
	s.check(err)
	if row.State != "DRAINING" || row.DrainPhase != "cordoned" {
		s.T.Fatalf("the peer is %s, %s", row.State, row.DrainPhase)
	}
	time.Sleep(time.Second)
	return long
}

func TestACordonedPeerTakesNoNewWorkUntilTheUndo(t *testing.T) {
	for _, owner := range []string{"first", "leaving"} {
		t.Run(owner, func(t *testing.T) {
			runWithCard(t, func(s *site) {
				ctx, _ := s.mustSession(owner)
				long := s.cordonLeaving(ctx)
				if at := got(ctx, s, whereAfter.Options(s.preferLeaving()).Remote(ctx, 0)); at != s.id("first") {
					t.Errorf("a new task ran at %s", at)
				}
				held := []raygo.Ref[string]{whereAfter.Options(onCard).Remote(ctx, 0), useCard.Remote(ctx)}
				soon, cancel := context.WithTimeout(ctx, 40*time.Second) // longer than the peer's own timeout
				defer cancel()
				group, err := raygo.GroupSpec{Bundles: []raygo.Bundle{{"card": 1}}}.Reserve(ctx)
				s.check(err)
				if group.Ready(soon) == nil {
					t.Error("a new group was placed")
				}
				for i, ref := range held {
					soon, cancel := context.WithTimeout(ctx, time.Second)
					if _, err := raygo.Get(soon, ref); err == nil {
						t.Errorf("new task %d has run", i)
					}
					cancel()
				}

				_, err = s.orderDrain("first", "leaving", ipc.DrainRequest{Undo: true})
				s.check(err)
				for _, ref := range append(held, long) {
					got(ctx, s, ref)
				}
				time.Sleep(10 * time.Second)
				s.isReady("leaving")
				s.check(group.Ready(ctx))
			})
		})
	}
}

func TestAnActorLeavesACordonedPeerOnlyForAnotherPlace(t *testing.T) {
	runWithCard(t, func(s *site) {
		ctx, _ := s.mustSession("first")
		free := s.startClerk(ctx, s.preferLeaving(), raygo.Checkpoint(0))
		bound := newSavedTally.Options(onCard, raygo.Checkpoint(time.Hour)).Remote(ctx)
		got(ctx, s, savedTallyNext.Remote(ctx, bound))
		long := s.cordonLeaving(ctx)
		if at := got(ctx, s, clerkWhere.Remote(ctx, free)); at != s.id("first") {
			t.Errorf("the actor that fits elsewhere is at %s", at)
		}
		var alive ipc.Rows[ipc.ActorRow]
		s.ask("first", ipc.Query{Op: ipc.QueryActors, Filters: []string{"state=ALIVE"}}, &alive)
		if len(alive.Rows) != 2 {
			t.Errorf("%d actors are alive, want both", len(alive.Rows))
		}
		got(ctx, s, savedTallyNext.Remote(ctx, bound))
		got(ctx, s, long)

		time.Sleep(10 * time.Second)
		s.holds("first", "leaving", "left", "goodbye")
		s.start("heir", node.Config{
			ClusterKeyFile: s.key, Bootstrap: []string{s.addr("first")}, Resources: map[string]float64{"card": 1},
		})
		if n := got(ctx, s, savedTallyNext.Remote(ctx, bound)); n != 3 {
			t.Errorf("the evacuated actor counts %d, want 3", n)
		}
	})
}

func TestAnActorThatFindsNoRoomReturnsToItsCordonedPeerOnce(t *testing.T) {
	runWithCard(t, func(s *site) {
		ctx, _ := s.mustSession("first")
		defer runtime.KeepAlive(whereAfter.Options(s.onlyAt("first"), raygo.NumCPUs(2)).Remote(ctx, time.Hour))
		a := s.startClerk(ctx, raygo.NumCPUs(1), s.preferLeaving(), raygo.Checkpoint(0))
		defer runtime.KeepAlive(s.cordonLeaving(ctx))
		for range 3 {
			if moves := got(ctx, s, clerkMoves.Remote(ctx, a)); moves != 1 {
				t.Errorf("the actor was restored %d times", moves)
			}
			time.Sleep(2 * time.Second)
		}
	})
}

func TestWhoMayDrainAPeer(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.found("a", "b")
		refuses := func(at, about string, r ipc.DrainRequest, why string) {
			if _, err := s.orderDrain(at, about, r); err == nil || !strings.Contains(err.Error(), why) {
				t.Errorf("%s drains %s: got %v, want %q", at, about, err, why)
			}
		}
		refuses("a", "b", ipc.DrainRequest{}, "--cluster-key")
		refuses("b", "b", ipc.DrainRequest{Timeout: -1}, "negative")
		s.isReady("b")
		s.check(s.running["b"].Drain(s.T.Context()))
		refuses("b", "b", ipc.DrainRequest{Undo: true}, "no longer")

		_, err := s.orderDrain("a", "a", ipc.DrainRequest{})
		s.check(err)
		time.Sleep(20 * time.Second)
		refuses("first", "a", ipc.DrainRequest{}, "unreachable")
	})
}
