package failover

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
	"github.com/raygo/raygo/sched/internal/job"
)

// machines is a network whose peers store their logs.
type machines struct {
	*network
	t     *testing.T
	disks map[string][]replica.Record
}

// boot starts a peer with what its disk has, and links it to the peers that run.
func (ms *machines) boot(name string, short bool) {
	m := &member{rig: &rig{t: ms.t}, net: ms.network, name: name}
	m.begin(ms.now, m, name, true)
	if records := ms.disks[name]; records != nil {
		m.Handle(&msg.LogFound{Job: theJob, Records: slices.Clone(records), Short: short})
	}
	others := slices.Sorted(maps.Keys(ms.peers))
	ms.peers[name] = m
	for _, other := range others {
		ms.link(name, other)
	}
}

func (ms *machines) kill(name string) {
	delete(ms.peers, name)
	for _, m := range ms.peers {
		m.PeerDown(name)
		m.peers.Dead(&msg.PeerDead{Peer: name, Refused: true})
	}
}

// run is the network's, with disks that take a tick.
func (ms *machines) run(d time.Duration) {
	const tick = 10 * time.Millisecond
	for end := ms.now.Add(d); ms.now.Before(end); ms.now = ms.now.Add(tick) {
		for _, name := range slices.Sorted(maps.Keys(ms.peers)) {
			m := ms.peers[name]
			m.step.Now = ms.now
			m.step.Fire()
			m.Run()
			for _, e := range m.step.Out {
				if w, ok := e.(*msg.WriteLog); ok {
					ms.disks[name] = append(ms.disks[name], *w.Record)
					m.Handle(&msg.LogWritten{Job: w.Job, Write: w.Write})
				}
			}
			ms.deliver(m)
		}
	}
}

func (ms *machines) owner() *Replica {
	for _, m := range ms.peers {
		if m.log().roster != nil {
			return m.log()
		}
	}
	return nil
}

// afterAReboot has a and b commit an entry that c lacks. Then a dies, and b's machine reboots without it.
func afterAReboot(t *testing.T) *machines {
	ms := &machines{
		network: &network{now: time.Unix(1, 0), peers: map[string]*member{}},
		t:       t, disks: map[string][]replica.Record{},
	}
	for _, name := range []string{"a", "b", "c"} {
		ms.boot(name, false)
	}
	a := ms.peers["a"]
	log := a.Start(detachedJob(), a).StartLog()
	ms.run(time.Second)

	ms.cut("c", "a", "b")
	synced, answered := len(ms.disks["b"]), false
	log.state.Apply(&job.Share{}, nil)
	log.Append(&job.Share{})
	log.Hold(func() { answered = true })
	ms.run(time.Second)
	if !answered || len(ms.disks["b"]) == synced {
		t.Fatalf("a and b have not committed the entry; answered: %t", answered)
	}

	ms.kill("b")
	ms.kill("a")
	ms.disks["b"] = ms.disks["b"][:synced]
	ms.boot("b", true)
	ms.peers["b"].peers.Dead(&msg.PeerDead{Peer: "a"})
	ms.run(time.Minute)
	return ms
}

func TestALogThatMayBeShortDoesNotVoteAsIfWhole(t *testing.T) {
	ms := afterAReboot(t)
	if ms.owner() != nil {
		t.Fatal("b and c go on without an entry that was answered")
	}
	if waitsFor := ms.peers["b"].log().View().WaitsFor; !slices.Equal(waitsFor, []string{"a"}) {
		t.Errorf("b waits for %v", waitsFor)
	}
	ms.boot("a", false)
	ms.run(time.Minute)
	if owner := ms.owner(); owner == nil || !owner.state.Shared {
		t.Error("the job does not go on with its entry when a is back")
	}
}

func TestRecoverGoesOnWithALogThatMayBeShort(t *testing.T) {
	ms := afterAReboot(t)
	ms.peers["b"].Handle(&msg.Recover{Job: theJob})
	ms.run(time.Minute)
	if ms.owner() == nil {
		t.Error("the job still has no owner")
	}
}
