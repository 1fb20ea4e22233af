package inspect

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/history/historytest"
	"github.com/raygo/raygo/sched"
)

func TestPagesByDigestsAreThoseOfAllAttempts(t *testing.T) {
	b := historytest.Busy()
	some := b.Attempts()[4000]
	for i, by := range []order{{}, {byDuration: true}, {}} {
		if i == 2 {
			b.PeerUp("far", 2)
		}
		for _, condition := range []string{
			"attempt=0", "func_name=g", "state=FAILED", "peer_id!=far", "job_id=" + some.Task.Job().String(),
			"task_id=" + some.Task.String(), "parent_task_id=" + some.Parent.String(), "number=7001",
		} {
			q := &ipc.Query{Filters: []string{condition}, Limit: 700}
			plain, err := newFilter[ipc.TaskRow](q)
			if err != nil {
				t.Fatal(err)
			}
			var want, got []position
			for _, r := range b.Attempts() {
				if row := r.Row("self"); r.At() != "far" && plain.meets(&row) {
					want = append(want, by.of(&r))
				}
			}
			slices.SortFunc(want, position.compare)
			for after, more := (*position)(nil), true; more; {
				f := *plain
				page := pick{order: by, most: f.limit, after: after}
				l := &taskList{filter: &f, pick: page, away: map[string]bool{"far": true}}
				l.plan("self")
				l.ended(b, b.EverEnded())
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
	if got := b.AttemptsOf(some.Task); len(got) != 1 {
		t.Errorf("one task has %d attempts", len(got))
	}
}

// The largest were once taken from the first 100,000 objects only.
func TestTheLargestObjectsAreOfAll(t *testing.T) {
	page := objectPage{most: 3, bySize: true}
	for _, size := range rand.New(rand.NewPCG(1, 2)).Perm(3 * maxRows) {
		page.add(&sched.ObjectView{Value: msg.Value{Kind: msg.Stored, Size: uint64(size)}})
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
