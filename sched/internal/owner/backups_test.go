package owner

import (
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// backupBench has a task without retries at peer b, whose worker is process 2. Peer c can take a copy.
type backupBench struct {
	*bench
	report *msg.TaskResult
	result msg.Source
}

func newBackupBench(t *testing.T) *backupBench {
	b := &backupBench{bench: newBench(t, nil, model.Options{NumReturns: 1})}
	for _, peer := range []string{"b", "c"} {
		b.o.g.PeerUp(&msg.PeerUp{Peer: peer, Totals: map[string]model.Quantity{}})
	}
	b.o.Join(2, "b")
	b.report = b.give(b.submit(1))
	b.report.Outcomes[0].Value.Size = 64 << 10
	b.result = msg.Source{Object: b.report.Task.Object(0), Size: 64 << 10}
	return b
}

func (b *backupBench) ask() {
	b.o.Request(&msg.Want{
		Proc: 2, Mode: msg.WantSafe, Objects: []model.ObjectID{b.result.Object},
		Results: []msg.Source{b.result}, Award: b.report.Award,
	})
	b.o.g.Deliver()
}

func (b *backupBench) isCopyAskedFor() bool {
	b.o.g.Deliver()
	return slices.ContainsFunc(b.step.Out, func(e msg.Effect) bool {
		sent, ok := e.(*msg.Send)
		if ok {
			_, ok = sent.Msg.(*msg.CopyObject)
		}
		return ok
	})
}

func (b *backupBench) pass(d time.Duration) {
	for range d / backupCheck {
		b.step.Now = b.step.Now.Add(backupCheck)
		b.o.backups.check()
		b.o.g.Deliver()
	}
}

func TestAResultIsSafeOnlyOnTwoDisksInAJobWithALog(t *testing.T) {
	b := newBackupBench(t)
	b.ask()
	b.o.Copied("c", b.result.Object)
	for _, peer := range []string{"b", "c"} {
		b.o.Saved(peer, &msg.Saved{All: true})
		b.o.g.Deliver()
		if len(b.told) > 0 {
			t.Fatalf("it is called safe before %s has written it", peer)
		}
		b.o.Saved(peer, &msg.Saved{Objects: []model.ObjectID{b.result.Object}})
	}
	b.o.g.Deliver()
	b.o.Report("b", b.report)
	if holders := b.o.State.Object(b.result.Object).Holders(); len(b.told) != 2 || len(holders) != 4 {
		t.Errorf("%d answers, and the holders are %v; want 2, and two stores with their disks", len(b.told), holders)
	}
}

func TestAValueThatNeedsOnlyTwoStoresIsWrittenToNoDisk(t *testing.T) {
	for where, want := range map[safety]int{inStores: 0, onDisks: 2} {
		b := newBackupBench(t)
		id := model.NewTaskID(jobID, 2, 1).Object(0)
		b.o.Request(&msg.Put{Proc: 2, Object: id, Value: msg.Value{Kind: msg.Stored, Size: 64 << 10, Store: id}})
		obj := b.o.State.Object(id)
		b.o.copies.secure(obj, where)
		b.o.Copied("b", obj.ID)
		b.o.Copied("c", obj.ID)
		b.o.copies.spread(obj)
		asked := 0
		for _, peer := range []string{"b", "c"} {
			b.o.Saved(peer, &msg.Saved{All: true})
			b.o.copies.spread(obj)
			if d := b.o.copies.saves.disks[peer]; d != nil && b.o.copies.orders[obj.ID].to(d.holder) != nil {
				asked++
			}
		}
		if asked != want {
			t.Errorf("safety %d: %d disks are asked to write the value, want %d", where, asked, want)
		}
	}
}

func TestTheStagedCopyOfALostAttemptIsDeleted(t *testing.T) {
	b := newBackupBench(t)
	b.ask()
	b.o.Copied("c", b.result.Object)
	b.o.Lose("b", "it died")
	b.o.g.Deliver()
	b.commit()
	if !slices.Contains(b.freed, b.result.Object) || len(b.o.copies.orders)+len(b.o.copies.staged)+b.o.Exposed() > 0 {
		t.Errorf("freed %v, and %d orders are left", b.freed, len(b.o.copies.orders))
	}
}

func TestAStagedCopyDoesNotCountOnceItsPeerIsLost(t *testing.T) {
	b := newBackupBench(t)
	b.o.copies.stage(b.result, "b", "", inStores)
	b.o.Copied("c", b.result.Object)
	b.o.g.PeerDown("c")
	b.o.Report("b", b.report)
	if b.o.State.Object(b.result.Object).IsAt("c") {
		t.Error("the job counts on the copy at a lost peer")
	}
}

func TestAResultThatIsReportedWithoutAskingIsCopied(t *testing.T) {
	b := newBackupBench(t)
	b.o.Report("b", b.report)
	if !b.isCopyAskedFor() {
		t.Error("no copy is asked for")
	}
}

func TestTheNextOwnerCopiesWhatTheLastHasNot(t *testing.T) {
	first := newBackupBench(t)
	first.o.Report("b", first.report)
	next := backupBench{bench: newBench(t, first.log, model.Options{NumReturns: 1})}
	next.o.g.PeerUp(&msg.PeerUp{Peer: "c", Totals: map[string]model.Quantity{}})
	if !next.isCopyAskedFor() {
		t.Error("no copy is asked for")
	}
}

func TestPutsAndArgumentsThatNothingWaitsForAreCopiedSoon(t *testing.T) {
	for name, seq := range map[string]uint32{"put": 1, "argument": model.SeqLimit} {
		b := newBackupBench(t)
		id := model.NewTaskID(jobID, 2, seq).Object(0)
		b.o.Request(&msg.Put{Proc: 2, Object: id, Value: msg.Value{Kind: msg.Stored, Size: 64 << 10, Store: id}})
		atOnce := b.isCopyAskedFor()
		b.pass(2 * backupCheck)
		if atOnce || !b.isCopyAskedFor() {
			t.Errorf("the %s is copied at once: %t; later: %t", name, atOnce, b.isCopyAskedFor())
		}
	}
}

func TestACallWaitsForTheCopyOfAnEarlierPut(t *testing.T) {
	b := newBackupBench(t)
	id := model.NewTaskID(jobID, 2, 1).Object(0)
	b.o.Request(&msg.Put{Proc: 2, Object: id, Value: msg.Value{Kind: msg.Stored, Size: 64 << 10, Store: id}})
	b.class.Submit(&msg.Submit{Task: model.NewTaskID(jobID, 2, 2), Proc: 2})
	if _, ready := b.class.Counts(); ready != 0 {
		t.Error("the call is ready, and could pass on the ref of a value that has one copy")
	}
}

func TestASmallPutHoldsNoCallBehindAResult(t *testing.T) {
	b := newBackupBench(t)
	b.ask()
	b.o.Request(&msg.Put{Proc: 2, Object: model.NewTaskID(jobID, 2, 1).Object(0), Value: msg.Value{Kind: msg.Inline}})
	b.class.Submit(&msg.Submit{Task: model.NewTaskID(jobID, 2, 2), Proc: 2})
	if _, ready := b.class.Counts(); ready != 1 {
		t.Error("the call waits")
	}
}

func TestAJobGoesOnWithoutACopyOnlyIfItsMakerIsReachable(t *testing.T) {
	for _, reachable := range []bool{true, false} {
		b := newBackupBench(t)
		b.ask()
		if !reachable {
			b.o.g.PeerDown("b")
		}
		b.pass(backupPatience)
		if goesOn := len(b.told) > 0; goesOn != reachable || b.o.warnedExposed != reachable {
			t.Errorf("reachable %t: it goes on: %t, with a warning: %t", reachable, goesOn, b.o.warnedExposed)
		}
	}
}

func TestAHandoverKeepsTheQuestionWhetherAResultIsSafe(t *testing.T) {
	b := newBackupBench(t)
	isOpen := func() bool {
		return slices.ContainsFunc(b.o.Questions("b"), func(r msg.Request) bool {
			w, ok := r.(*msg.Want)
			return ok && w.Mode == msg.WantSafe && len(w.Results) == 1
		})
	}
	b.ask()
	if !isOpen() {
		t.Fatal("the next owner would not be asked")
	}
	b.pass(backupPatience)
	if isOpen() {
		t.Error("the question stays open after its answer")
	}
}

func TestAnOwnerThatWasFrozenStillWaitsForACopy(t *testing.T) {
	b := newBackupBench(t)
	b.ask()
	b.step.Now = b.step.Now.Add(2 * backupPatience)
	b.pass(backupPatience / 2)
	if len(b.told) > 0 {
		t.Fatal("the result is called safe without a copy")
	}
	b.pass(backupPatience)
	if len(b.told) == 0 {
		t.Error("the wait has no end")
	}
}
