package history

import (
	"fmt"
	"testing"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// What has to make room is counted together: nothing that ended goes missing.
func TestTalliesAreBoundedAndLoseNothing(t *testing.T) {
	var ts tallies
	live, now := raygo.NewJobID(), time.Now()
	over := func(id raygo.JobID) bool { return id != live }
	const jobs, functions = 50, 100
	for j := range jobs {
		job := raygo.NewJobID()
		if j == 0 {
			job = live
		}
		for f := range functions {
			e := endedTask(job, f)
			e.Function, e.Ended = fmt.Sprintf("f%d", f), now
			ts.of(tallyKey{Job: job, Function: e.Function}, over).ended(e)
		}
	}
	sum, runs, kept := 0, uint64(0), 0
	for k, c := range ts.all {
		sum += c.Finished
		runs += c.Run.Count
		if k.Job == live {
			kept++
		}
	}
	if sum != jobs*functions || runs != jobs*functions || kept != functions || len(ts.old) != maxTallies ||
		len(ts.all) != maxTallies+functions {
		t.Errorf("%d attempts and %d runs in %d tallies, %d of the job that goes on", sum, runs, len(ts.all), kept)
	}
	for f := range 2 * maxTallies { // one job has more than there is room for
		ts.of(tallyKey{Job: live, Function: fmt.Sprintf("g%d", f)}, over).ended(endedTask(live, f))
	}
	if len(ts.all) > 2*maxTallies+1 || ts.all[tallyKey{Function: ipc.OtherFunctions}] == nil {
		t.Errorf("there are %d tallies", len(ts.all))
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
