package sched

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/failover"
)

// startScript begins a detached job at site 0, whose script runs at the given site.
func startScript(t *testing.T, at int) (tw *cluster, script model.TaskID) {
	return startScriptAmong(t, 4, at)
}

func startScriptAmong(t *testing.T, sites, at int) (tw *cluster, script model.TaskID) {
	tw = newCluster(t, sites, 2)
	owner := tw.sites[0].startDetached()
	o := opts(strategy(model.Strategy{Kind: model.StrategyAffinity, Peer: tw.sites[at].id, Soft: true}))
	o.Name = ipc.ScriptName
	script = owner.submit(owner.define("script", &kind{run: time.Hour}, o)).Task()
	tw.run(time.Second)
	return tw, script
}

// askForJob has the site ask for a job once a second for some time, as its node does while the script runs.
func (s *site) askForJob(id model.JobID, seconds int) {
	for i := range seconds {
		s.tw.after(time.Duration(i)*time.Second, func() { s.step(&msg.ScriptRuns{Job: id}) })
	}
}

func TestThePeerOfAScriptGetsItsJob(t *testing.T) {
	for at := 1; at < 4; at++ { // One of them has no copy of the log.
		tw, script := startScript(t, at)
		for _, s := range tw.sites {
			s.askForJob(script.Job(), 5)
		}
		tw.run(10 * time.Second)
		owner := tw.ownerOf(script.Job())
		term := owner.c.jobs[script.Job()].log.Term()
		if owner != tw.sites[at] || term != 2 || tw.runs[script] != 1 || len(owner.warns) > 0 {
			t.Errorf("the script at p%d has started %d times; %s owns its job in term %d, and warns %v",
				at, tw.runs[script], owner.id, term, owner.warns)
		}
	}
}

func TestAJobStaysAwayFromAScriptThatIsAboutToEnd(t *testing.T) {
	for name, prepare := range map[string]func(tw *cluster, script model.TaskID){
		"its peer drains": func(tw *cluster, _ model.TaskID) {
			tw.sites[0].c.detached.PeerUp(tw.sites[1].id, failover.Traits{HasCPUs: true, Leaving: true})
		},
		"its peer is transient": func(tw *cluster, _ model.TaskID) {
			tw.sites[0].c.detached.PeerUp(tw.sites[1].id, failover.Traits{HasCPUs: true, Transient: true})
		},
		"it is cancelled": func(tw *cluster, script model.TaskID) {
			tw.sites[0].step(&msg.Cancel{Task: script, Request: 1})
		},
	} {
		tw, script := startScriptAmong(t, 3, 1)
		tw.cut(tw.sites[0], tw.sites[2], time.Minute) // Meanwhile a peer that drains keeps its vote.
		tw.run(time.Second)
		prepare(tw, script)
		tw.sites[0].step(&msg.Received{From: tw.sites[1].id, Msg: &msg.ScriptRuns{Job: script.Job()}})
		tw.run(5 * time.Second)
		if tw.ownerOf(script.Job()) != tw.sites[0] {
			t.Errorf("the job has moved to its script, though %s", name)
		}
	}
}

func TestOfTwoPeersTheOneWithTheScriptGoesOn(t *testing.T) {
	for name, lose := range map[string]func(*cluster, *site){
		"kill": (*cluster).kill, "power cut": (*cluster).powerOff,
		"partition": func(tw *cluster, s *site) { tw.isolate(s, 3*time.Minute) },
	} {
		tw, script := startScriptAmong(t, 2, 1)
		tw.sites[1].askForJob(script.Job(), 1)
		tw.after(time.Second, func() { lose(tw, tw.sites[0]) })
		tw.after(6*time.Second, func() { tw.sites[1].step(&msg.PeerDead{Peer: tw.sites[0].id}) }) // a suspicion
		if ran := tw.sites[1].runScript(script, 5*time.Minute); ran < 5*time.Minute {
			t.Errorf("the script stops %s after the %s of its submitter", ran, name)
		}
	}
}

func TestAScriptOutlastsASilenceForWhichOnlyOneFollowerWaits(t *testing.T) {
	tw, script := startScriptAmong(t, 3, 0)
	tw.isolate(tw.sites[0], 30*time.Second)
	tw.after(time.Second, func() { tw.sites[1].step(&msg.PeerDead{Peer: tw.sites[0].id, Refused: true}) })
	if ran := tw.sites[0].runScript(script, 2*time.Minute); ran < 2*time.Minute {
		t.Errorf("the script stops after %s", ran)
	}
}

func TestAFailedHandoverToAScriptIsRepeatedOnlyAfterAPause(t *testing.T) {
	tw, script := startScriptAmong(t, 2, 1)
	first, second := tw.sites[0], tw.sites[1]
	first.step(&msg.Received{From: second.id, Msg: &msg.ScriptRuns{Job: script.Job()}})
	for i := 0; i < 1e4 && first.owns(script.Job()); i++ {
		tw.after(10*time.Microsecond, func() {})
		tw.run(10 * time.Microsecond)
	}
	tw.cut(first, second, 5*time.Second)
	second.askForJob(script.Job(), 90)
	for _, want := range []*site{first, second} {
		tw.run(45 * time.Second)
		if !want.owns(script.Job()) || tw.runs[script] != 1 {
			t.Fatalf("%s does not own the job, or the script has started again: %d", want.id, tw.runs[script])
		}
	}
}

func TestAScriptBehindARefusalStartsAgainOnlyAfterItsLease(t *testing.T) {
	for at, name := range []string{"at its owner", "elsewhere"} {
		t.Run(name, func(t *testing.T) {
			tw, script := startScript(t, at)
			tw.kill(tw.sites[at]) // The others see only that its machine refuses.
			tw.run(msg.DeadAfter(0))
			if tw.runs[script] != 1 {
				t.Fatalf("the script has started %d times within its lease", tw.runs[script])
			}
			if warns := fmt.Sprint(tw.ownerOf(script.Job()).warns); !strings.Contains(warns, "may still run") {
				t.Errorf("the job is told %s", warns)
			}
			tw.run(45 * time.Second)
			if tw.runs[script] != 2 {
				t.Fatalf("the script has started %d times after its lease", tw.runs[script])
			}
		})
	}
}

func TestAScriptWhosePeerHasEndedStartsAgainAtOnce(t *testing.T) {
	for at := range 2 {
		tw, script := startScript(t, at)
		tw.crash(tw.sites[at])
		tw.run(5 * time.Second)
		if tw.runs[script] != 2 {
			t.Errorf("the script of site %d has started %d times", at, tw.runs[script])
		}
	}
}

// Its node kills each copy of a script whose owner cannot commit, which would use up all restarts at once.
func TestAScriptStartsAgainOnlyWhenTheLogHasItsLastEnd(t *testing.T) {
	tw, script := startScriptAmong(t, 3, 0)
	owner := tw.sites[0]
	tw.isolate(owner, 30*time.Second)
	tw.run(time.Second)
	owner.step(&msg.WorkerGone{Worker: owner.execs[script].Worker, Reason: "signal: killed"})
	tw.run(20 * time.Second)
	early := tw.runs[script]
	tw.run(time.Minute)
	if early != 1 || tw.runs[script] != 2 {
		t.Errorf("the script has started %d times without a quorum, and %d in all", early, tw.runs[script])
	}
}

// mayRunScript reports whether the lease of a job's script holds at a site, as its node would decide.
func (s *site) mayRunScript(id model.JobID) bool {
	if s.dead || !s.c.HasScript(id) {
		return false
	}
	since := s.c.OwnerlessSince(id)
	return since.IsZero() || s.tw.now.Before(since.Add(msg.DeadAfter(s.c.Grace())))
}

// runScript lets time pass until the script's first copy must stop or up to a limit, and returns how long that took.
func (s *site) runScript(script model.TaskID, limit time.Duration) time.Duration {
	tw := s.tw
	tw.t.Helper()
	began := tw.now
	first := s.c.jobs[script.Job()] // The job may close here, and open again for the next copy.
	for tw.now.Sub(began) < limit && s.c.jobs[script.Job()] == first && s.mayRunScript(script.Job()) {
		if tw.runs[script] != 1 {
			tw.t.Fatalf("after %s a second copy runs beside that at %s", tw.now.Sub(began), s.id)
		}
		tw.after(time.Second, func() {})
		tw.run(time.Second)
	}
	return tw.now.Sub(began)
}

func TestAScriptThatAloneHasLostItsOwnerStops(t *testing.T) {
	for at := 1; at < 4; at++ {
		tw, script := startScript(t, at)
		tw.cut(tw.sites[0], tw.sites[at], time.Hour)
		ran := tw.sites[at].runScript(script, 5*time.Minute)
		tw.run(27 * time.Second)
		if ran > 83*time.Second || tw.runs[script] != 2 {
			t.Errorf("the script at p%d has run for %s, and started %d times", at, ran, tw.runs[script])
		}
	}
}

// resetOneEnd breaks a link for an hour. a notices that at once, and b only when it has heard nothing for 15 s.
func (tw *cluster) resetOneEnd(a, b *site) {
	a.step(&msg.PeerDown{Peer: b.id, Reason: "reset"})
	tw.after(15*time.Second, func() { tw.cut(a, b, time.Hour) })
}

func TestAScriptWhosePeerNoticesItsLossLateDoesNotRunTwice(t *testing.T) {
	for _, grace := range []time.Duration{10 * time.Second, time.Minute, 5 * time.Minute} {
		tw, script := startScript(t, 1)
		for _, s := range tw.sites {
			s.step(&msg.GraceSet{Grace: grace})
		}
		tw.resetOneEnd(tw.sites[0], tw.sites[1])
		tw.sites[1].runScript(script, 10*time.Minute)
		tw.run(time.Minute)
		if tw.runs[script] != 2 {
			t.Errorf("with a grace period of %s, the script has started %d times", grace, tw.runs[script])
		}
	}
}

func TestAScriptAwayFromItsOwnerOutlastsAnElection(t *testing.T) {
	tw, script := startScript(t, 1)
	tw.powerOff(tw.sites[0])
	if ran := tw.sites[1].runScript(script, 5*time.Minute); ran < 5*time.Minute {
		t.Errorf("the script stops after %s", ran)
	}
}

// An owner that was away cannot know whether another one has renewed the script's lease.
func TestAnOwnerThatIsBackWaitsForWhatItsFollowersMayHaveRenewed(t *testing.T) {
	for _, hasNoticed := range []bool{true, false} {
		tw, script := startScript(t, 1)
		owner := tw.sites[0]
		tw.cut(owner, tw.sites[1], time.Hour)
		tw.cut(tw.sites[2], tw.sites[3], time.Hour) // Else the followers would elect an owner that reaches the script.
		for _, other := range tw.sites[2:4] {
			if hasNoticed {
				tw.after(30*time.Second, func() { tw.cut(owner, other, 55*time.Second) })
				continue
			}
			// The owner's wait ends while it still counts on its links.
			tw.after(40*time.Second, func() { other.step(&msg.PeerDown{Peer: owner.id, Reason: "frozen"}) })
			tw.after(93*time.Second, func() { tw.cut(owner, other, time.Second) })
		}
		tw.run(115 * time.Second)
		early := tw.runs[script]
		tw.run(2 * time.Minute)
		if early != 1 || tw.runs[script] != 2 {
			t.Errorf("the script has started %d times within its lease, and %d in all", early, tw.runs[script])
		}
	}
}

func TestANewOwnerWaitsForAScriptThatOnlyTheLastOneReached(t *testing.T) {
	tw, script := startScript(t, 1)
	for _, other := range tw.sites[2:] {
		tw.cut(tw.sites[1], other, time.Hour)
	}
	tw.cut(tw.sites[0], tw.sites[1], 10*time.Second) // That costs it its copy of the log, if it has one.
	tw.after(3*time.Minute, func() { tw.crash(tw.sites[0]) })
	tw.sites[1].runScript(script, 10*time.Minute)
	tw.run(time.Minute)
	if tw.runs[script] != 2 {
		t.Errorf("the script has started %d times", tw.runs[script])
	}
}
