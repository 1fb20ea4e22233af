//go:build slow

package sitetest

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/drill"
	raygo "github.com/raygo/raygo/sdk"
)

// What drills have found, as scripts. A drill's seed may stop reaching its bug after any change of timing.

// laptopWith starts servers, and a client that is linked to them. The first server leads the directory.
func (s *site) laptopWith(servers ...string) *drillSite {
	d := &drillSite{site: s}
	for _, name := range servers {
		d.Start(name, drill.Server)
	}
	d.Start("laptop", drill.Client)
	d.Meet()
	return d
}

// settledJob returns the row of a laptop's job, once a server has taken that job over.
func (s *site) settledJob(job string) ipc.JobRow {
	s.T.Helper()
	time.Sleep(5 * time.Second)
	var jobs ipc.Rows[ipc.JobRow]
	s.ask("a", ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + job}}, &jobs)
	if len(jobs.Rows) != 1 {
		s.T.Fatalf("job %s has the rows %+v", job, jobs.Rows)
	}
	return jobs.Rows[0]
}

func TestASeedDecidesTheJobAndItsOwner(t *testing.T) {
	draw := func(seed int64) (drawn string) {
		runSite(t, hosts.Config{Link: hosts.LAN, Seed: seed}, func(s *site) {
			s.laptopWith("a", "b", "c")
			_, session := s.mustSession("laptop")
			drawn = session.JobID() + " at " + s.settledJob(session.JobID()).PeerID
		})
		return drawn
	}
	first, again, other := draw(1), draw(1), draw(2)
	if first != again || first[:16] == other[:16] {
		t.Errorf("seed 1 gives %s and %s, and seed 2 gives %s", first, again, other)
	}
}

// The directory at one peer of a split pair frees the names of a job that goes on at the other.
func TestAJobFindsItsOwnNamesAfterTheDirectoryHasFreedThem(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.noRelays = true
		d := s.laptopWith("a", "b")
		ctx, session := s.mustSession("laptop", inShop)
		for s.settledJob(session.JobID()).PeerID != s.id("b") {
			s.check(session.Close())
			ctx, session = s.mustSession("laptop", inShop)
		}
		d.BreakLink("a", "b")
		time.Sleep(2 * time.Minute)
		s.makeTally(ctx, "b")
		for call := range 6 {
			a, err := raygo.GetActor[*tally](ctx, "tally")
			s.check(err)
			s.counts(ctx, a, call+2)
			time.Sleep(20 * time.Second)
		}
		_, err := raygo.GetActor[*tally](ctx, "nobody")
		s.failsWith(err, raygo.ErrNoActor)
	})
}

func slowTurnFn(_ context.Context, wait time.Duration) (int, error) {
	time.Sleep(wait)
	return 0, nil
}

func (t *tally) nextAfter(ctx context.Context, _ int) (int, error) { return t.next(ctx) }

var (
	slowTurn       = raygo.Func1(slowTurnFn)
	tallyNextAfter = raygo.Method1((*tally).nextAfter)
)

func TestCallsOfAnotherJobsActorStayInOrderWhenTheDriverAttachesAgain(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		makers, _ := s.mustSession("second", inShop)
		s.makeTally(makers, "second")
		ctx, _ := s.mustSession("first", inShop, raygo.Detached())
		a, err := raygo.GetActor[*tally](ctx, "tally")
		s.check(err)
		atThird := raygo.Strategy(raygo.NodeAffinity(s.id("third"), false))
		next := tallyNext.Options(raygo.MaxRetries(3))

		// The first call waits for its argument through two outages.
		late := slowTurn.Options(atThird).Remote(ctx, 9*time.Minute)
		calls := []raygo.Ref[int]{tallyNextAfter.Options(raygo.MaxRetries(3)).RemoteArgs(ctx, a, late)}
		for range 2 {
			time.Sleep(10 * time.Second)
			s.outOfReach("first", 3*time.Minute, func() { calls = append(calls, next.Remote(ctx, a)) })
			calls = append(calls, next.Remote(ctx, a))
		}
		if counts, err := raygo.GetAll(ctx, calls); fmt.Sprint(counts) != "[2 3 4 5 6]" {
			s.T.Fatalf("the calls count %v, %v", counts, err)
		}
		time.Sleep(10 * time.Second)
		s.counts(ctx, a, 7)
	})
}

func readAtFn(ctx context.Context, sick string) (bool, error) {
	if raygo.Info(ctx).Peer == sick {
		return false, errors.New("stale mount")
	}
	return true, nil
}

var readAt = raygo.Func1(readAtFn, raygo.RetryExceptions(true))

func TestRetriesWaitForAHealthyPeerThatIsBrieflyUnreachable(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second")
		ctx, _ := s.mustSession("first")
		s.Partition([]string{"second"})
		time.Sleep(15 * time.Second)
		ref := readAt.Remote(ctx, s.id("first"))
		time.Sleep(40 * time.Second)
		s.Heal()
		got(ctx, s, ref)
	})
}

// A mount goes stale when the network fails, so the attempts fail before the owner has noticed the silence.
func TestRetriesWaitForAHealthyPeerThatHasJustFallenSilent(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second")
		ctx, _ := s.mustSession("first")
		s.Partition([]string{"second"})
		ref := readAt.Remote(ctx, s.id("first"))
		time.Sleep(40 * time.Second)
		s.Heal()
		got(ctx, s, ref)
	})
}

// A silence takes longest to notice if a third peer still reaches the silent one.
func TestRetriesWaitForAHealthyPeerWhoseLinkHasJustBroken(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		d := &drillSite{site: s}
		d.Start("a", drill.Server)
		d.Start("b", drill.Server)
		d.Start("laptop", drill.Transient)
		d.Meet()
		ctx, _ := s.mustSession("a")
		mend := d.BreakLink("a", "b")
		ref := readAt.Remote(ctx, s.id("a"))
		time.Sleep(40 * time.Second)
		mend()
		got(ctx, s, ref)
	})
}

func TestALaptopsProgramWaitsWithAnOwnerThatLacksAQuorum(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		d := &drillSite{site: s}
		servers := []string{"a", "b", "c", "d"}
		for _, name := range servers {
			d.Start(name, drill.Server)
		}
		d.Start("laptop", drill.Client)
		d.Meet()
		ctx, session := s.mustSession("laptop")
		ref := slowTurn.Remote(ctx, time.Minute)
		time.Sleep(10 * time.Second)
		ids := s.settledJob(session.JobID()).Followers
		followers := slices.DeleteFunc(servers, func(name string) bool { return !slices.Contains(ids, s.id(name)) })
		s.Partition(followers[:1], followers[1:])
		time.Sleep(4 * time.Minute)
		s.Heal()
		got(ctx, s, ref)
	})
}

// The laptop has a copy of the job's log, and learns of the end from the other follower's copy.
func TestAProgramThatIsCutOffFromItsOwnerAloneIsToldWhyItsJobEnded(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.noRelays = true
		d := &drillSite{site: s}
		d.Start("laptop", drill.Transient)
		d.Start("a", drill.Server)
		d.Start("b", drill.Server)
		d.Meet()
		ctx, session := s.mustSession("laptop")
		ref := slowTurn.Remote(ctx, time.Hour)
		owner := "a"
		if s.settledJob(session.JobID()).PeerID != s.id(owner) {
			owner = "b"
		}
		d.BreakLink("laptop", owner)
		_, err := raygo.Get(ctx, ref)
		s.failsWith(err, raygo.ErrPeerDied)
	})
}

func TestCallsOfAnotherJobsActorGoOnThroughADrainOfEitherOwner(t *testing.T) {
	for _, leaving := range []string{"first", "b"} {
		t.Run(leaving, func(t *testing.T) {
			runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
				s.cluster("b")
				s.leaveSavedTally()
				d := s.laptopWith()
				ctx, a, before := s.callSavedTally("laptop")
				time.Sleep(5 * time.Second)
				calls := make(chan raygo.Ref[byte], 100)
				go func() {
					defer close(calls)
					for range cap(calls) {
						calls <- savedTallyNext.Remote(ctx, a)
						time.Sleep(20 * time.Millisecond)
					}
				}()
				s.check(d.Drain(leaving))
				for call := range calls {
					before++
					if n := got(ctx, s, call); n != before {
						t.Fatalf("the actor counts %d, want %d", n, before)
					}
				}
			})
		})
	}
}

// A change of owner can wait for a disk while a quorum of the log is in reach.
func TestAFollowersActorKeepsItsStateWhileAFullDiskHoldsUpTheNextOwner(t *testing.T) {
	for name, c := range map[string]struct {
		full  string
		leave func(*site)
	}{
		"handover": {"first", func(s *site) {
			owner := s.running["first"]
			go func() { _ = owner.Drain(s.T.Context()) }()
		}},
		"election": {"third", func(s *site) { s.Crash("first") }},
	} {
		t.Run(name, func(t *testing.T) {
			runSite(t, hosts.Config{}, func(s *site) {
				s.cluster("second", "third")
				ctx, creator := s.mustSession("first", inShop)
				s.makeTally(ctx, "second", raygo.KeepAlive())
				s.check(creator.Close())
				time.Sleep(10 * time.Second)

				makeRoom := s.Peer(c.full).Disk.Fill()
				c.leave(s)
				time.Sleep(5 * time.Minute)
				makeRoom()
				time.Sleep(30 * time.Second)
				ctx, a := s.findTally("third")
				s.counts(ctx, a, 2)
			})
		})
	}
}

// The other peers have restarted, so they do not remember that the job has ended.
func TestAFollowerDoesNotKeepTheActorOfAJobThatHasEndedWithoutIt(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		ctx, creator := s.mustSession("first", inShop)
		s.makeTally(ctx, "second", raygo.KeepAlive(), raygo.NumCPUs(1))
		s.check(creator.Close())
		time.Sleep(10 * time.Second)
		isIdle := func() bool {
			var nodes ipc.Rows[ipc.NodeRow]
			s.ask("second", ipc.Query{Op: ipc.QueryNodes, Filters: []string{"peer_id=" + s.id("second")}}, &nodes)
			return nodes.Rows[0].Free["CPU"] == nodes.Rows[0].Total["CPU"]
		}

		s.Partition([]string{"second"})
		time.Sleep(3 * time.Minute) // The job ends with its only actor.
		for _, name := range []string{"first", "third"} {
			s.Kill(name)
			s.peer(name)
		}
		if isIdle() {
			s.T.Fatal("the actor has ended behind the partition")
		}
		s.Heal()
		s.Eventually("the actor's CPU is free", 5*time.Minute, isIdle)
	})
}

var countFreely = raygo.Gen1(countFreelyFn)

func countFreelyFn(_ context.Context, n int) iter.Seq2[int, error] {
	return func(yield func(int, error) bool) {
		for i := 0; i < n && yield(i, nil); i++ {
			time.Sleep(time.Second / 2)
		}
	}
}

func TestAGeneratorOfADetachedJobEndsWithoutItsReader(t *testing.T) {
	for name, running := range map[string]time.Duration{"before it pauses": 0, "while it is paused": time.Minute} {
		t.Run(name, func(t *testing.T) {
			runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
				s.laptopWith("a", "b")
				ctx, session := s.mustSession("laptop", raygo.Detached())
				stream := countFreely.Remote(ctx, 300)
				time.Sleep(5*time.Second + running)
				s.Crash("laptop")
				time.Sleep(10 * time.Minute)
				runtime.KeepAlive(stream)
				if row := s.settledJob(session.JobID()); row.Finished != 1 {
					s.T.Errorf("the job is at %+v", row)
				}
			})
		})
	}
}
