package history

import (
	"fmt"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// callNames ends one attempt of each of so many names.
func callNames(b *Book, job model.JobID, peer, prefix string, names int) {
	for i := range names {
		e := endedTask(job, b.EverEnded())
		e.Function, e.Peer = fmt.Sprint(prefix, i), peer
		b.Ended(e, &Class{Job: job})
	}
}

// counted sums up the tallies of a job, or of all, by function and by peer.
func counted(b *Book, job model.JobID) (byFunction, byPeer map[string]int) {
	byFunction, byPeer = map[string]int{}, map[string]int{}
	b.Tallies(func(t *Tally) {
		if t.IsOf(job) {
			byFunction[t.Function] += t.Finished
			byPeer[t.Peer] += t.Finished
		}
	})
	return byFunction, byPeer
}

func TestTheJobWithMostNamesGivesWayAndTotalsStayRight(t *testing.T) {
	b := NewBook(10)
	past, big, small := startJob(b).Job, startJob(b).Job, startJob(b).Job
	callNames(b, past, "far", "past", 5)
	b.Left(past)
	callNames(b, big, "far", "big", 3*maxTallies)
	callNames(b, small, "far", "small", 80)
	for job, want := range map[model.JobID]int{past: 5, big: 3 * maxTallies, small: 80, {}: 3*maxTallies + 85} {
		if _, got := counted(b, job); got["far"] != want || len(got) != 1 {
			t.Errorf("want %d attempts at the other peer: %v", want, got)
		}
	}
	if names, _ := counted(b, small); len(names) != 80 {
		t.Errorf("the small job has %d names", len(names))
	}
	archived := 0
	for _, c := range b.countsOf(big) {
		archived += c.Row.States[model.Finished.String()]
	}
	if archived != 3*maxTallies {
		t.Errorf("the archive would count %d attempts", archived)
	}
}

func TestUnusedNamesGoAndAUsedOneNeverFalls(t *testing.T) {
	b := NewBook(10)
	run := func(prefix string, names int) {
		job := startJob(b).Job
		callNames(b, job, "", prefix, names)
		b.Left(job)
	}
	run("a", 3*maxTallies)
	run("embed", 1)
	callNames(b, startJob(b).Job, "", "embed", 1)
	for i := range 3 * maxTallies {
		run(fmt.Sprint("b", i), 1)
	}
	names, _ := counted(b, model.JobID{})
	if names["embed0"] != 2 || names["a0"] != 0 || len(b.tallies.all) > 3*maxTallies+1 {
		t.Errorf("embed has %d, a has %d, in %d tallies", names["embed0"], names["a0"], len(b.tallies.all))
	}
}

func TestAClassCountsOnAfterItsTallyWasMerged(t *testing.T) {
	b := NewBook(10)
	cl := startJob(b)
	endTasks(b, cl, "", 1)
	callNames(b, cl.Job, "", "g", maxTallies)
	endTasks(b, cl, "", 1)
	if _, got := counted(b, cl.Job); got[""] != maxTallies+2 {
		t.Errorf("%d attempts", got[""])
	}
}

func TestPace(t *testing.T) {
	var p pace
	at := func(s int64) time.Time { return time.Unix(s, 0) }
	if r := p.perSecond(at(1000)); r != 0 {
		t.Errorf("%v a second before anything happened", r)
	}
	for s := int64(1000); s < 1030; s++ {
		for range s - 990 {
			p.add(s)
		}
	}
	for second, want := range map[int64]float64{1030: 34.5, 1035: (35 + 36 + 37 + 38 + 39) / 10., 1040: 0, 5000: 0} {
		if r := p.perSecond(at(second)); r != want {
			t.Errorf("at %d it is %v a second, want %v", second, r, want)
		}
	}
	p.add(6000)
	if r := p.perSecond(at(6000)); r != 0 {
		t.Errorf("%v a second, of which none is over", r)
	}
	p = pace{}
	p.add(7000)
	p.add(7000)
	if r := p.perSecond(at(7000)); r != 2 {
		t.Errorf("%v in the first second", r)
	}
}
