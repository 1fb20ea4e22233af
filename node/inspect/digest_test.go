package inspect

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sdk/ipc"
)

// busyBook has attempts of two jobs, here and at a peer "far". It has forgotten the first ones.
func busyBook() *Book {
	b, rng := NewBook(10_000), rand.New(rand.NewPCG(1, 2))
	classes := []*Class{{Job: raygo.JobID{1}}, {Job: raygo.JobID{2}}}
	for i := range int64(13_000) {
		k := rng.IntN(2)
		r := b.attempts.slot()
		*r = record{
			task: raygo.NewTaskID(classes[k].Job, 1, uint32(i)), class: classes[k], function: []string{"f", "g"}[k],
			parent: raygo.NewTaskID(classes[k].Job, 2, uint32(i/700)), pid: int32(1 + k), state: raygo.Finished,
			started: 1e9 + i*1e4 - rng.Int64N(15e3), ended: 1e9 + i*1e4,
		}
		if rng.IntN(900) == 0 {
			r.state, r.failure = raygo.Failed, &sched.Value{Code: raygo.CodePeerDied}
		}
		if rng.IntN(5) == 0 {
			r.peer = b.peerName("far")
		}
	}
	return b
}

func TestPagesByDigestsAreThoseOfAllAttempts(t *testing.T) {
	b := busyBook()
	some := b.attempts.at(7000)
	for _, restarted := range []bool{false, true} {
		if restarted {
			b.forgets("far")
		}
		for _, condition := range []string{
			"attempt=0", "func_name=g", "state=FAILED", "peer_id!=far", "job_id=" + some.task.Job().String(),
			"task_id=" + some.task.String(), "parent_task_id=" + some.parent.String(), "number=7001",
		} {
			q := &ipc.Query{Filters: []string{condition}, Limit: 700}
			plain, err := newFilter[ipc.TaskRow](q)
			if err != nil {
				t.Fatal(err)
			}
			var want, got []position
			for _, r := range b.attempts.copy() {
				a := r.unpack()
				if row := a.row("self"); a.peer != "far" && plain.meets(&row) {
					want = append(want, r.position())
				}
			}
			slices.SortFunc(want, position.compare)
			for after, more := (*position)(nil), true; more; {
				f := *plain
				l := &taskList{filter: &f, pick: pick{most: f.limit, after: after}, away: map[string]bool{"far": true}}
				l.plan("self")
				l.ended(b, b.everEnded())
				l.cut()
				if l.rows.Total != len(want) {
					t.Fatalf("%s: a page counts %d of %d", condition, l.rows.Total, len(want))
				}
				for _, k := range l.kept {
					got = append(got, k.at)
				}
				after, more = l.last, l.more
			}
			if !slices.Equal(got, want) {
				t.Errorf("%s: the pages have %d rows that are not the %d attempts", condition, len(got), len(want))
			}
		}
	}
	if got := b.attempts.of(some.task); len(got) != 1 {
		t.Errorf("one task has %d attempts", len(got))
	}
}

func TestStreamsBySketchesHaveEveryAttempt(t *testing.T) {
	b := busyBook()
	const from = 1e9 + 4000*1e4
	type sum struct{ count, busy int64 }
	for _, job := range []raygo.JobID{{}, {2}, {}} {
		for _, column := range []int64{5e6, 1e6, 2e7, 100, 5e6} { // each meets the sketches of the one before
			want, got := map[string]sum{}, map[string]sum{}
			for _, r := range b.attempts.copy() {
				if r.peer == nil && r.ended >= from && (job.IsZero() || r.task.Job() == job) {
					want[r.function] = sum{want[r.function].count + 1, want[r.function].busy + r.ended - r.started}
				}
			}
			s := blankScene(from, 2e9, column, job)
			s.history(b, map[string]bool{"far": true})
			for _, l := range s.order {
				for i, m := range l.ran.marks {
					name := s.stream.Functions[m.function]
					got[name] = sum{got[name].count + int64(m.count), got[name].busy + m.busy}
					if i > 0 && m.end > l.ran.marks[i-1].start || m.count > 1 && m.end-m.start > 2*column {
						t.Fatalf("columns of %d: mark %+v is too wide, or overlaps the next", column, m)
					}
				}
			}
			if !maps.Equal(got, want) {
				t.Errorf("job %s, columns of %d: drawn %v, ran %v", job, column, got, want)
			}
		}
	}
	if k := b.attempts.digest(8).sketch.Load(); k == nil || k.lanes == nil {
		t.Error("no sketch was kept")
	}
}

// The largest were once taken from the first 100,000 objects only.
func TestTheLargestObjectsAreOfAll(t *testing.T) {
	page := objectPage{most: 3, bySize: true}
	for _, size := range rand.New(rand.NewPCG(1, 2)).Perm(3 * maxRows) {
		page.add(&sched.ObjectView{Value: sched.Value{Kind: sched.Stored, Size: uint64(size)}})
	}
	page.cut()
	var got []uint64
	for _, v := range page.views {
		got = append(got, 3*maxRows-v.Value.Size)
	}
	if !slices.Equal(got, []uint64{1, 2, 3}) {
		t.Errorf("the page has the objects of ranks %v", got)
	}
}
