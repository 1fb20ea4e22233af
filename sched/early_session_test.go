package sched

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// These tests are about what a replaceable owner keeps for the next one, and about the tasks that wait for its log.

func (s *site) isReplaceable() bool { return s.c.jobs[s.job].log.IsReplaceable() }

func TestAnOwnerIsReplaceableOnlyWhileTheProgramRunsElsewhere(t *testing.T) {
	for at, want := range []bool{false, true} {
		tw := newCluster(t, 3, 2)
		owner := tw.sites[0].startDetached()
		tw.run(time.Second)
		script := onPeer(tw.sites[at])
		script.Name = ipc.ScriptName
		owner.submit(owner.define("script", hanging, script))
		tw.run(time.Second)
		if got := owner.isReplaceable(); got != want {
			t.Errorf("with the program at p%d, p0 is replaceable: %t", at, got)
		}
	}
}

func TestADeposedOwnerRepeatsCallsWhoseClassesWereReleased(t *testing.T) {
	tw := newCluster(t, 3, 1)
	tw.quick = true
	owner := tw.sites[0].startDetached()
	tw.run(time.Second)
	tw.isolate(owner, 20*time.Second)
	const calls = 2 * sweepAfter
	for range calls {
		cl := owner.define(owner.newName(), echoing, opts())
		owner.step(&msg.Release{Proc: owner.driver, Objects: []model.ObjectID{owner.submit(cl)}})
		owner.step(&msg.ClassesReleased{Classes: []msg.ClassID{cl}})
		tw.run(5 * time.Millisecond)
	}
	tw.run(time.Minute)
	next := tw.ownerOf(owner.job)
	if n := next.c.Jobs()[0].Finished; next == owner || n != calls {
		t.Errorf("%s owns the job, and counts %d finished tasks", next.id, n)
	}
}

func TestADeposedOwnerRepeatsWhatItsWorkersHaveReported(t *testing.T) {
	tw := newCluster(t, 3, 2)
	owner := tw.sites[0].startDetached()
	tw.run(time.Second)
	o := generator(onPeer(owner))
	o.MaxRetries = 0
	id := owner.submit(owner.define("stream", &kind{do: generate(3, time.Second)}, o)).Task()
	tw.run(100 * time.Millisecond)
	tw.isolate(owner, 20*time.Second)
	tw.run(time.Minute)
	if st := owner.streams[id]; st == nil || !st.Ended || st.Produced != 3 || tw.runs[id] != 1 {
		t.Errorf("the generator has run %d times, and its stream is at %+v", tw.runs[id], st)
	}
}

func TestAFollowerNamesTheOwnerThatItWaitsFor(t *testing.T) {
	tw, _ := startScriptAmong(t, 3, 0)
	tw.isolate(tw.sites[0], time.Hour)
	tw.run(10 * time.Second)
	if got := tw.sites[1].c.Logs()[0].UnreachableOwner; got != tw.sites[0].id {
		t.Errorf("it names %q", got)
	}
}

func TestAProgramAtAnUnreachablePeerIsShownAsStranded(t *testing.T) {
	tw, script := startScript(t, 1)
	if a, _ := tw.sites[0].c.Activity(script.Job()); a.Stranded != nil {
		t.Errorf("a program that runs is shown as %+v", a.Stranded)
	}
	tw.isolate(tw.sites[1], time.Hour)
	tw.run(10 * time.Second)
	if a, _ := tw.sites[0].c.Activity(script.Job()); a.Stranded == nil || a.Stranded.Peer != tw.sites[1].id {
		t.Errorf("it is shown as %+v", a.Stranded)
	}
}

func TestATaskThatWaitsForTheLogSaysSo(t *testing.T) {
	tw := newCluster(t, 3, 1)
	owner := tw.sites[0].startDetached()
	tw.run(time.Second)
	tw.isolate(owner, time.Hour)
	id := owner.submit(owner.define("once", echoing, opts(once)))
	tw.run(time.Second)
	if v, _ := owner.c.Task(id.Task()); !strings.Contains(v.Reason, "log") {
		t.Errorf("the reason is %q", v.Reason)
	}
}

// The successor hands back a task that waits for the last owner's log, and so has to count its private calls.
func TestAPeerWithPrivateCallsAndAHeldTaskTakesAJobOver(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	k.onSend = func(_ string, m msg.Message) {
		if late, ok := m.(*msg.Proceed); ok {
			late.Tasks = nil
		}
	}
	o := onPeer(k.near)
	o.MaxRetries = 0
	id := k.driver.submit(k.owner.define("once", echoing, o))
	k.wantValue(k.call(k.echo))
	k.owner.step(&msg.Drain{})
	k.owner.step(&msg.HandOver{Job: k.owner.job, To: k.near.id})
	k.run(time.Minute)
	if owner := k.ownerOf(k.owner.job); owner != k.near || k.runs[id.Task()] != 1 {
		t.Fatalf("%s owns the job, and the task has run %d times", owner.id, k.runs[id.Task()])
	}
}

func TestTheActorsOfAProgramThatHasEndedGetAnotherOwnerEarly(t *testing.T) {
	tw := newCluster(t, 3, 2)
	owner := tw.sites[0].start()
	owner.step(&msg.StartLog{Job: owner.job})
	owner.submit(owner.define("service", idleActor, actorOpts(-1, model.ActorOptions{KeepAlive: true})))
	tw.run(time.Second)
	if owner.isReplaceable() {
		t.Error("the owner is replaceable while the program runs there")
	}
	owner.step(&msg.ProcGone{Proc: owner.driver})
	tw.run(time.Second)
	tw.isolate(owner, time.Hour)
	tw.run(10 * time.Second)
	if tw.newestOwner(owner.job) == owner {
		t.Error("there was no election")
	}
}

// The owner is cut off at each moment of its first commits, at some of which only its followers know that they vote.
func TestAnOwnerIsReplacedEarlyOnlyOnceItsLogSaysThatItMayBe(t *testing.T) {
	for moment := range time.Duration(40) {
		tw := newCluster(t, 3, 2)
		owner := tw.sites[0].startDetached()
		id := owner.submit(owner.define("once", &kind{run: 5 * time.Second}, opts(once)))
		tw.run(moment * tw.lag / 2)
		tw.isolate(owner, 20*time.Second)
		tw.run(time.Minute)
		owner.all([]model.ObjectID{id})
	}
}

// The next owner is cut off in turn, at each moment of its first commits.
func TestASuccessorThatIsDeposedAtOnceLosesNothing(t *testing.T) {
	for moment := range time.Duration(8) {
		k := newTalkOf(t, (*site).startDetached)
		k.isolate(k.owner, 10*time.Second)
		calls := map[*site]model.ObjectID{
			k.near: k.call(k.echo, oversized),
			k.far:  k.far.speakerOf(k.callee).callOf(k.caller.actor, echoing, oversized),
		}
		for k.newestOwner(k.owner.job) == k.owner {
			k.run(k.lag / 2)
		}
		k.run(moment * k.lag / 2)
		k.isolate(k.newestOwner(k.owner.job), 20*time.Second)
		k.run(time.Minute)
		for s, id := range calls {
			s.all([]model.ObjectID{id})
		}
	}
}

func TestADeposedOwnerListsOnlyTheObjectsThatItStillHas(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	freed := k.driver.put(msg.Value{Kind: msg.Stored, Size: 1 << 20})
	k.driver.release(freed)
	k.run(time.Second)
	lists := 0
	k.onSend = func(_ string, m msg.Message) {
		if list, ok := m.(*msg.Inventory); ok {
			lists++
			if slices.Contains(list.Objects, freed) {
				t.Error("it lists one that was freed")
			}
		}
	}
	k.isolate(k.owner, 20*time.Second)
	k.run(time.Minute)
	if lists < 2 {
		t.Errorf("%d peers have rejoined", lists)
	}
}

// Each new link to an owner that cannot commit must not begin the lease anew.
func TestALeaseEndsBesideAnOwnerWithoutAQuorum(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	outsider := k.add("outsider", 1, nil, onNeed)
	k.actorAt(outsider)
	k.unlink(k.owner, k.near, time.Hour)
	k.unlink(k.owner, k.far, time.Hour)
	k.near.dead, k.far.dead = true, true
	for range 10 {
		k.run(10 * time.Second)
		k.unlink(k.owner, outsider, time.Second)
	}
	if outsider.c.detached.HasLease(k.owner.job) {
		t.Error("its actors still take direct calls")
	}
}

// The job gets another owner and ends there. The peer may still have its link to the old owner, which knows of neither.
func TestAPeerThatWasCutOffLearnsOfTheEndOfItsJobFromAFollower(t *testing.T) {
	for _, reachesOldOwner := range []bool{false, true} {
		k := newTalkOf(t, (*site).startDetached)
		outsider := k.speakerAt(k.add("outsider", 1, nil)).site
		for _, follower := range []*site{k.near, k.far} {
			k.cut(k.owner, follower, time.Hour)
			k.cut(outsider, follower, 30*time.Second)
		}
		if !reachesOldOwner {
			k.cut(outsider, k.owner, time.Hour)
		}
		k.run(10 * time.Second)
		k.newestOwner(k.owner.job).step(&msg.JobEnded{Job: k.owner.job})
		k.run(25 * time.Second)
		if n := len(outsider.c.Workers()); n > 0 {
			t.Errorf("it reaches the old owner: %t; it still has %d workers", reachesOldOwner, n)
		}
	}
}

func TestOnlyAPeerWithTheLogIsBelievedThatAJobHasEnded(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	stranger, seeking := k.add("stranger", 0, nil), lastSent[*msg.Rejoin](k.cluster)
	k.unlink(k.near, k.owner, time.Hour)
	k.near.step(&msg.Received{From: stranger.id, Msg: &msg.JobOver{Job: k.owner.job, Session: (*seeking).Session}})
	k.wantValue(k.call(k.echo))
}

// deposeOwner has the owner hear of an election from a follower after 50 s. It has no link to its successor.
func (k *talk) deposeOwner() {
	k.isolate(k.owner, time.Hour)
	k.run(50 * time.Second)
	follower := k.near
	if k.newestOwner(k.owner.job) == k.near {
		follower = k.far
	}
	k.cut(k.owner, follower, 0)
}

func TestTheLeaseOfADeposedOwnerRunsFromTheStartOfItsOutage(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	k.actorAt(k.owner)
	k.deposeOwner()
	k.run(20 * time.Second)
	if owns, hasLease := k.owner.owns(k.owner.job), k.owner.c.detached.HasLease(k.owner.job); owns || hasLease {
		t.Errorf("it owns the job: %t; its actors take direct calls: %t", owns, hasLease)
	}
}

// The program starts at the owner, which so stops being replaceable, in the commit for which a handover waits.
func TestAHandoverOutlastsTheEndOfItsOwnersNumbering(t *testing.T) {
	for moment := range time.Duration(40) {
		tw := newCluster(t, 3, 2)
		owner := tw.sites[0].startDetached()
		tw.run(moment * tw.lag / 2)
		o := onPeer(owner)
		o.Name = ipc.ScriptName
		script := owner.submit(owner.define("script", hanging, o)).Task()
		owner.handOver()
		tw.run(time.Minute)
		if tw.runs[script] != 1 {
			t.Errorf("moment %d: the program has started %d times", moment, tw.runs[script])
		}
	}
}

func TestADeposedOwnerWaitsForAFollowerAndTakesNoOfferOfAPastLink(t *testing.T) {
	k := newTalkOf(t, (*site).startDetached)
	k.actorAt(k.owner)
	for _, follower := range []*site{k.near, k.far} {
		k.owner.step(&msg.Received{From: follower.id, Msg: &msg.Owns{Job: k.owner.job, Term: 2}})
	}
	k.deposeOwner()
	k.run(5 * time.Second)
	if n := k.owner.c.Counts().Actors; n != 1 {
		t.Fatalf("it has %d actors", n)
	}
	if awaited := k.owner.c.jobs[k.owner.job].owner.id; awaited != k.near.id && awaited != k.far.id {
		t.Errorf("it waits for %q", awaited)
	}
}

// A Rejoin without a session would say that this peer has lost the job.
func TestAnOwnerDoesNotAnswerItsPredecessor(t *testing.T) {
	tw, script := startScriptAmong(t, 3, 1)
	former, owner := tw.sites[0], tw.sites[1]
	owner.askForJob(script.Job(), 5)
	tw.run(10 * time.Second)
	answer := lastSent[*msg.Rejoin](tw)
	owner.step(&msg.Received{From: former.id, Msg: &msg.Owns{Job: script.Job(), Term: 1}})
	if !owner.owns(script.Job()) || *answer != nil {
		t.Errorf("it owns the job: %t; it answers %+v", owner.owns(script.Job()), *answer)
	}
}
