package sched

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// The first attempt yields two stored items and fails. The retry yields them again, the first with the given digest.
func TestARetryIsComparedWithTheItemsThatItRepeats(t *testing.T) {
	for name, test := range map[string]struct {
		digest       uint64
		isLenient    bool
		fails, warns bool
	}{
		"the same":               {digest: 1},
		"without a digest":       {digest: 0},
		"changed":                {digest: 9, fails: true},
		"changed, and tolerated": {digest: 9, isLenient: true, warns: true},
	} {
		t.Run(name, func(t *testing.T) {
			owner := newCluster(t, 1, 1).sites[0].start()
			id := owner.submit(owner.define("stream", &kind{do: func(s *site, e *msg.Execute) {
				digests := []uint64{1, 2}
				if e.Attempt > 0 {
					digests[0] = test.digest
				}
				for i := range uint32(2) {
					s.step(&msg.Yield{
						Worker: e.Worker, Task: e.Task, Award: e.Award, Digest: digests[i], Lenient: test.isLenient,
						Outcome: msg.Outcome{Index: i, Value: storedAt(s, e.Task.Object(i))},
					})
				}
				if e.Attempt == 0 {
					s.fail(e, model.StatusRetry)
				} else {
					s.over(&msg.Result{Worker: e.Worker, Task: e.Task, Award: e.Award, Items: 2})
				}
			}}, generator(opts()))).Task()
			owner.tw.run(10 * time.Second)
			st := owner.streams[id]
			if !st.Ended || (st.Failure.Kind == msg.Failed) != test.fails || (len(owner.warns) > 0) != test.warns {
				t.Errorf("the stream is at %+v, with the warnings %q", st, owner.warns)
			}
		})
	}
}
