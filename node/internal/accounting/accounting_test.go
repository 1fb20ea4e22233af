package accounting

import (
	"math"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

var (
	job   = model.JobID{1}
	start = time.Unix(1e9, 0)
)

type values = [measures]float64

// steady returns the ledger of a peer at which the job did the same for some seconds.
func steady(host string, from time.Time, seconds int, v values) *Ledger {
	l := NewLedger()
	for i := range seconds + 1 {
		s := &Sample{Values: v}
		if v[RunningCPUs] > 0 {
			s.Oldest, s.Functions = Task{Function: "f"}, map[Blame]float64{{ipc.CauseRunning, "f"}: 1}
		}
		l.Record(host, host, from.Add(time.Duration(i)*time.Second), map[model.JobID]*Sample{job: s})
	}
	return l
}

func TestIdleCPUsAreBlamedOnWhatTheJobWaitsFor(t *testing.T) {
	runs := []Runs{{Function: "f", Peer: "far"}, {Function: "f", Peer: "home"}}
	for range fewTasks {
		runs[0].Times.Add(10 * time.Second)
		runs[1].Times.Add(time.Second)
	}
	for _, c := range []struct {
		executor     values
		cause, words string
	}{
		{values{SpillingCPUs: 1, AnySpilling: 1, AnyFetching: 1}, ipc.CauseSpilling, "store on far"},
		{values{AnyFetching: 1}, ipc.CauseFetching, "to far"},
		{values{StartingCPUs: 1, AnyStarting: 1}, ipc.CauseStarting, "on far"},
		{values{RunningCPUs: 7, AnyFetching: 1}, ipc.CauseRunning, "7.0 of 8"},
		{values{RunningCPUs: 1, RunningGPUs: 1}, ipc.CauseRunning, "mostly f"},
		{values{RunningCPUs: 1}, ipc.CauseIdle, "slow machine"},
	} {
		owner := steady("home", start, 60, values{Owned: 1, ClusterCPUs: 8, ClusterGPUs: 1})
		wrongClock := start.Add(time.Hour)
		account := steady("far", wrongClock, 60, c.executor).Own(job, wrongClock.Add(time.Minute))
		owner.Collected(job, "far", account, start.Add(time.Minute))
		b := owner.Breakdown(job, runs)
		if b.Largest != c.cause || !strings.Contains(b.Finding, c.words) || math.Abs(b.Seconds-60) > 0.1 {
			t.Errorf("want %s and %q in 60 seconds, got %+v", c.cause, c.words, b)
		}
	}
}

func TestALongAccountIsBoundedAndCountedOnce(t *testing.T) {
	const day = 86_400
	owner, far := steady("home", start, 1, values{}), steady("far", start, day, values{HeldCPUs: 2, HeldGPUs: 0.5})
	for range 2 {
		owner.Collected(job, "far", far.Own(job, start), start)
	}
	if cpu, gpu := owner.Used(job); math.Abs(cpu-2*day) > 1 || math.Abs(gpu-day/2) > 1 {
		t.Errorf("%v CPU and %v GPU seconds", cpu, gpu)
	}
}

func TestADeadlockNeedsEveryHolderToWait(t *testing.T) {
	cpus := func(n float64) map[string]float64 { return map[string]float64{model.CPU: n} }
	peer := func(job string, script float64, needs map[string]float64) *Holdings {
		h := Holding{Holder: ipc.Holder{JobID: job, Holds: cpus(2)}, Script: cpus(script), Needs: needs}
		return &Holdings{Total: cpus(2), Jobs: []Holding{h}}
	}
	for name, c := range map[string]struct {
		other       *Holdings
		whole, want bool
	}{
		"both wait":             {peer("b", 2, cpus(1)), true, true},
		"the other works":       {peer("b", 2, nil), true, false},
		"a task holds one CPU":  {peer("b", 1, cpus(1)), true, false},
		"a peer did not answer": {peer("b", 2, cpus(1)), false, false},
	} {
		w := &ipc.JobWait{Function: "f", Needs: cpus(1)}
		NewSurvey([]*Holdings{peer("a", 2, cpus(1)), c.other}, c.whole).Explain("a", w, "")
		if w.Deadlock != c.want || len(w.Holders) != 2 {
			t.Errorf("%s: %+v", name, w)
		}
	}
}

func FuzzAnswersOfOtherPeers(f *testing.F) {
	f.Add(ipc.Marshal(steady("far", start, 1, values{RunningCPUs: 1}).Own(job, start)))
	f.Add(ipc.Marshal(&Holdings{Jobs: []Holding{{Needs: map[string]float64{model.CPU: 1}}}}))
	f.Fuzz(func(t *testing.T, body []byte) {
		var h Holdings
		if err := ipc.Unmarshal(body, &h); err == nil {
			NewSurvey([]*Holdings{&h}, true).Explain("", &ipc.JobWait{Needs: h.Total}, "")
		}
		var a Account
		if err := ipc.Unmarshal(body, &a); err != nil {
			return
		}
		l := steady("home", start, 1, values{Owned: 1, ClusterCPUs: 2})
		l.Collected(job, "far", &a, start)
		if b := l.Breakdown(job, nil); b != nil && (math.IsNaN(b.Seconds) || math.IsInf(b.Seconds, 0)) {
			t.Errorf("JSON cannot carry %+v", b)
		}
	})
}
