package sched

import (
	"bytes"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// report gives the core a worker's result, at once or with those that follow within a millisecond.
func (s *site) report(r *msg.Result) {
	if s.unread == nil {
		s.step(r)
		return
	}
	s.unread[r.Worker] = append(s.unread[r.Worker], *r)
	if len(s.unread[r.Worker]) == 1 {
		s.tw.after(time.Millisecond, func() {
			batch := &msg.Results{List: s.unread[r.Worker]}
			delete(s.unread, r.Worker)
			s.step(batch)
		})
	}
}

// submitMany submits n short tasks in one event. Each returns size times its number.
func (s *site) submitMany(n, size int) (ids []model.ObjectID) {
	for _, o := range s.tw.sites {
		o.unread = map[msg.WorkerID][]msg.Result{}
	}
	class, calls := s.define("short", &kind{run: 100 * time.Microsecond}, opts()), &msg.Submits{}
	for i := range n {
		s.seq++
		id, args := model.NewTaskID(s.job, s.driver, s.seq), bytes.Repeat([]byte{byte(i)}, size)
		calls.List = append(calls.List, msg.Submit{Task: id, Class: class, Proc: s.driver, Args: args})
		ids = append(ids, id.Object(0))
	}
	s.step(calls)
	return ids
}

func (s *site) hasMany(ids []model.ObjectID) {
	s.tw.t.Helper()
	for i, id := range ids {
		if v := s.values[id]; v.Kind != msg.Inline || v.Bytes[0] != byte(i) {
			s.tw.t.Fatalf("result %d is of kind %d, code %v", i, v.Kind, v.Code)
		}
	}
}

// largestDone follows the most results that one message has carried.
func (tw *cluster) largestDone() *int {
	most := 0
	tw.onSend = func(_ string, m msg.Message) {
		if done, ok := m.(*msg.Done); ok {
			most = max(most, len(done.Results))
		}
	}
	return &most
}

func TestResultsTravelTogether(t *testing.T) {
	for name, c := range map[string]struct {
		start             func(*site) *site
		size, least, most int
	}{
		"an ordinary job":                 {(*site).start, 1, 5, 300},
		"a detached job":                  {(*site).startDetached, 1, 5, 300},
		"a numbered message fits a frame": {(*site).startDetached, 100 << 10, 2, 2},
	} {
		t.Run(name, func(t *testing.T) {
			tw := newCluster(t, 2, 1)
			owner := c.start(tw.add("owner", 0, nil))
			largest, ids := tw.largestDone(), owner.submitMany(300, c.size)
			owner.want(ids...)
			tw.run(5 * time.Second)
			owner.hasMany(ids)
			if *largest < c.least || *largest > c.most {
				t.Errorf("the largest message has %d results, want %d to %d", *largest, c.least, c.most)
			}
		})
	}
}

// behaviour 144: batches that the dead owner had not committed are said again to the next.
func TestBatchesOutliveTheOwner(t *testing.T) {
	for step := range 12 {
		tw := newCluster(t, 3, 1)
		owner := tw.add("owner", 0, nil).startDetached()
		tw.run(time.Second)
		largest, ids := tw.largestDone(), owner.submitMany(300, 1)
		for range 10_000 {
			tw.run(100 * time.Microsecond)
			if *largest > 1 {
				break
			}
		}
		if *largest < 2 {
			t.Fatal("no results travelled together")
		}
		tw.run(time.Duration(step) * 300 * time.Microsecond)
		tw.crash(owner)
		tw.run(3 * time.Second)
		reader := tw.sites[step%3]
		reader.attach(owner.job)
		reader.take(ids...)
		tw.run(20 * time.Second)
		reader.hasMany(ids)
		tw.nothingLeft(owner.job, ids)
	}
}

func TestACallOfADetachedJobTakesOneRoundTrip(t *testing.T) {
	tw := newCluster(t, 3, 4) // with room to spare, the owner asks for no bids
	owner := tw.sites[0].startDetached()
	class := owner.define("short", &kind{run: 100 * time.Microsecond}, opts())
	owner.submit(class)
	tw.run(time.Second)
	clear(tw.sent)
	const calls = 50
	for range calls {
		id := owner.submit(class)
		tw.run(100*time.Microsecond + 2*tw.lag)
		owner.all([]model.ObjectID{id})
	}
	if got := tw.sent["*msg.Replica"]; got != 4*calls {
		t.Errorf("%d calls took %d messages of the log, want one to each follower and one back", calls, got)
	}
}

func TestCallsThatArriveTogetherAreStillSpread(t *testing.T) {
	tw := newCluster(t, 3, 2)
	s, calls := tw.sites[0].start(), &msg.Submits{}
	class := s.define("f", &kind{run: 50 * time.Millisecond},
		opts(strategy(model.Strategy{Kind: model.StrategySpread})))
	for seq := range uint32(30) {
		id := model.NewTaskID(s.job, s.driver, seq+1)
		calls.List = append(calls.List, msg.Submit{Task: id, Class: class, Proc: s.driver})
	}
	s.step(calls)
	tw.run(20 * time.Second)
	for _, n := range tw.counts() {
		if n < 9 || n > 11 {
			t.Fatalf("30 tasks landed %v", tw.counts())
		}
	}
}

func TestCallsThatArriveApartAreStillPacked(t *testing.T) {
	for _, gap := range []time.Duration{0, 1, 3, 5, 10, 30, 100, 300, 1000} {
		tw := newCluster(t, 3, 2)
		s := tw.sites[0].start()
		class := s.define("f", &kind{run: time.Second}, opts(strategy(model.Strategy{Kind: model.StrategyPack})))
		for range 4 {
			s.submit(class)
			tw.run(gap * 100 * time.Microsecond)
		}
		tw.run(5 * time.Second)
		if n := tw.counts(); min(n[0], n[1], n[2]) != 0 {
			t.Errorf("4 tasks, %s apart, were packed onto %v", gap*100*time.Microsecond, n)
		}
	}
}
