package registry

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func TestPeersThatAllAskAtOnceFoundOneRegistry(t *testing.T) {
	w := newWorld(t, 1, 0)
	got := map[model.TaskID]int{}
	for range 20 {
		m := w.add()
		m.start()
		m.getOrCreate(nameKey("a"), func(actor model.TaskID, _ bool) { got[actor]++ })
	}
	w.run(3 * time.Second)
	if len(w.foundings) != 1 || got[w.machines[0].actor("a")] != 20 {
		t.Fatalf("the foundings are %v, and the actors %v", w.foundings, got)
	}
}

func TestPeersThatAreAllFirstEndWithOneRegistry(t *testing.T) {
	for seed := range uint64(30) {
		w := startWorld(t, seed, 0, seed%2 == 0)
		for range 8 {
			m := w.add()
			m.meetWait = 0
			m.start()
		}
		w.run(5 * time.Second)
		w.machines[0].put("k", "v")
		for _, m := range w.machines {
			m.reads("k", "v")
		}
	}
}

func TestAPeerThatRestartsAloneFoundsNothing(t *testing.T) {
	for _, keepsFiles := range []bool{false, true} {
		for i := range 5 {
			w := newWorld(t, 1, 5)
			w.machines[0].put("k", "v")
			m := w.machines[i]
			m.powerOff()
			if !keepsFiles {
				m.charter = nil
				m.records = nil
			}
			w.cut(m)
			m.start()
			m.waits(5*time.Minute, "reaches too few")
			w.cut()
			m.reads("k", "v")
		}
	}
}

func TestANewcomerWaitsToMeetItsCluster(t *testing.T) {
	w := newWorld(t, 1, 1)
	m := w.add()
	behind := w.add() // It was told to join the newcomer.
	w.cut(m, behind)
	m.start()
	behind.start()
	w.run(time.Second)
	behind.do(&msg.RegistryBootstrap{Standing: msg.Joined})
	m.waits(5*time.Minute, "p1 has not met its cluster")
	behind.waits(time.Minute, "p1 has not met its cluster")
	m.do(&msg.RegistryRecover{})
	m.put("k", "v")
}

func TestTheFirstPeerMayDieBeforeAnyNameIsUsed(t *testing.T) {
	w := newWorld(t, 1, 3)
	w.run(time.Second)
	w.machines[0].powerOff()
	w.machines[1].put("k", "v")
}

func TestTemporaryPeersTakeNoMajorityWithThem(t *testing.T) {
	w := newWorld(t, 1, 1)
	for range 2 {
		m := w.add()
		m.temporary = true
		m.start()
		m.put("k", "v")
	}
	w.run(time.Minute)
	w.end(msg.PeerDead{Refused: true}, w.machines[1:]...)
	w.machines[0].reads("k", "v")
}
