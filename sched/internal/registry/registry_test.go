package registry

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func (m *machine) put(key, value string) {
	m.w.t.Helper()
	if a := m.ask(msg.PutValue, valueKey(key), value); a.Failure != nil {
		m.w.t.Fatal(a.Failure)
	}
}

func (m *machine) reads(key, want string) {
	m.w.t.Helper()
	if got := m.ask(msg.GetValue, valueKey(key), "").Value; string(got) != want {
		m.w.t.Fatalf("%s reads %q under %q, want %q", m.id, got, key, want)
	}
}

func (m *machine) waits(long time.Duration, reason string) {
	m.w.t.Helper()
	a, why := m.try(msg.RegistryRequest{Op: msg.FindName, Key: nameKey("free")}, long)
	if a != nil || !strings.Contains(why, reason) {
		m.w.t.Fatalf("%s has the answer %v and the reason %q, want none and %q", m.id, a, why, reason)
	}
}

// actor gets or creates one within a second.
func (m *machine) actor(name string) (id model.TaskID) {
	m.w.t.Helper()
	m.getOrCreate(nameKey(name), func(actor model.TaskID, _ bool) { id = actor })
	m.w.run(time.Second)
	if id.IsZero() {
		m.w.t.Fatalf("%s gets no actor %q", m.id, name)
	}
	return id
}

func TestOfTwoPeersApartOnlyTheLeaderGoesOn(t *testing.T) {
	w := newWorld(t, 1, 2)
	leader, follower := w.machines[0], w.machines[1]
	leader.put("k", "1")
	w.cut(leader)
	leader.put("k", "2")
	follower.waits(5*time.Minute, "raygo recover names")
	w.cut()
	follower.reads("k", "2")
}

func TestALaptopLeadsOnlyWhileItIsAlone(t *testing.T) {
	for seed := range uint64(8) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { growAndShrink(t, newWorld(t, seed, 0)) })
	}
}

func growAndShrink(t *testing.T, w *world) {
	laptop := w.add()
	laptop.transient = true
	laptop.start()
	laptop.put("k", "1")
	for range 3 {
		m := w.add()
		m.start()
		w.run(5 * time.Second)
		w.cut(laptop)
		m.reads("k", "1")
		w.cut()
		w.run(5 * time.Second)
	}
	if voters := laptop.d.View().Voters; slices.Contains(voters, laptop.id) {
		t.Fatalf("the voters are %v", voters)
	}
	// An autoscaler takes all idle machines away at once.
	for _, m := range w.machines[1:] {
		m.do(&msg.Drain{})
		for _, o := range w.machines {
			m.send(o, &msg.Leaving{})
		}
	}
	for _, m := range w.machines[1:] {
		m.drain()
	}
	laptop.reads("k", "1")
}

func TestNamesFromBeforeTheRegistryAreKept(t *testing.T) {
	w := newWorld(t, 1, 2)
	m := w.add()
	m.start()
	actor := model.NewTaskID(m.job, 1, 1)
	m.actors[nameKey("a")] = actor
	w.run(time.Second)
	if w.machines[0].actor("a") != actor {
		t.Fatal("the name was given again")
	}
}

func TestNoNameIsGivenBeforeASlowPeerHasReported(t *testing.T) {
	w := newWorld(t, 1, 2)
	m := w.add()
	m.start()
	old := model.NewTaskID(m.job, 1, 1)
	m.actors[nameKey("a")], m.slow = old, 3*time.Second
	w.run(time.Second)
	var got model.TaskID
	w.machines[0].getOrCreate(nameKey("a"), func(actor model.TaskID, _ bool) { got = actor })
	w.run(10 * time.Second)
	if got != old {
		t.Fatalf("the name is of actor %s, and was of %s", got, old)
	}
}

// A process of the job claims the name again, at another peer, while the owner's "not in use" is on its way.
func TestALateAnswerDoesNotFreeANewClaim(t *testing.T) {
	w, k := newWorld(t, 1, 3), nameKey("a")
	rival, owner, claimant := w.machines[0], w.machines[1], w.machines[2]
	owner.actor("a")
	w.run(5 * time.Second)
	owner.slow = time.Second
	owner.kill(k)
	w.run(100 * time.Millisecond)

	claimant.job, claimant.claims[k] = owner.job, 1
	claim := msg.RegistryRequest{Op: msg.ClaimName, Key: k, Job: owner.job, Peers: []string{owner.id}}
	if a, why := claimant.try(claim, 500*time.Millisecond); a == nil {
		t.Fatalf("the claim has no answer: %s", why)
	}
	rival.getOrCreate(k, func(model.TaskID, bool) { t.Error("another job has got the name") })
	w.run(10 * time.Second)
}

func TestANameWaitsOnlyForItsOwnPeer(t *testing.T) {
	w := newWorld(t, 1, 5)
	m, unreachable := w.machines[0], w.machines[4]
	m.put("k", "1")
	unreachable.actor("former")
	old := unreachable.actor("free")
	unreachable.kill(nameKey("former"))
	w.run(time.Second)
	w.cut(unreachable)
	m.actor("fresh")
	m.actor("former")
	m.waits(msg.DefaultGrace, "no answer from peer p4")

	w.run(msg.DefaultGrace)
	young := m.actor("free")
	w.cut()
	w.run(5 * time.Second)
	if len(w.lost) != 1 || w.lost[0].Name.Holder != old || unreachable.actor("free") != young {
		t.Fatalf("these have lost their names: %v", w.lost)
	}
}

func TestAFullUserLeavesRoomForOthers(t *testing.T) {
	m := newWorld(t, 1, 1).machines[0]
	large := strings.Repeat("x", msg.MaxRegistryValue)
	if f := m.ask(msg.PutValue, valueKey("k"), large+"x").Failure; f == nil || f.Code != model.CodeRefused {
		t.Fatalf("too large a value: %v", f)
	}
	for i := range maxBytes/userShare/len(large) - 1 {
		m.put(fmt.Sprint("k", i), large)
	}
	if f := m.ask(msg.PutValue, valueKey("last"), large).Failure; f == nil || f.Code != model.CodeQueueFull {
		t.Fatalf("one value too many: %v", f)
	}
	bobs := msg.Key{Kind: msg.ValueKey, User: "bob", Name: "k0"}
	if a := m.ask(msg.PutValue, bobs, large); a.Failure != nil || a.Count != 0 {
		t.Fatalf("another user gets %+v", a)
	}
	if n := m.ask(msg.DeletePrefix, valueKey("k"), "").Count; n != 7 {
		t.Fatalf("%d keys were deleted", n)
	}
	m.put("last", large)
}

// someEntries has one entry of each kind.
func someEntries() entries {
	return entries{}.
		founding(msg.Founding{Generation: 2, Peers: 3, ID: 5, Inherits: []msg.Fence{{Founding: 7, Number: 8}}}, 8).
		number(ratifyEntry).
		claim(nameKey("a"), claim{job: model.JobID{1}, fence: 9, claimants: []string{"p"}, peers: []string{"q"}}).
		value(valueKey("k"), value{[]byte("v"), msg.Fence{Founding: 5, Number: 10}}).
		delete(valueKey("x")).
		receipt(requestID{"p", 11}, 1)
}

func TestEntriesKeepTheirBytes(t *testing.T) {
	const version1 = "0108020305010708" + "02" + "030003616e6e0473686f70016108010000000000000009010170010171" +
		"040203616e6e00016b0176050a" + "050203616e6e000178" + "0601700b01"
	if got := hex.EncodeToString(someEntries()); got != version1 {
		t.Fatalf("the entries are %s", got)
	}
}

func FuzzEntries(f *testing.F) {
	f.Add([]byte(someEntries()))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, again := newState(), newState()
		if s.apply(b) != nil {
			return
		}
		if err := again.apply(s.snapshot()); err != nil || !bytes.Equal(s.snapshot(), again.snapshot()) {
			t.Fatalf("a snapshot leads to another state: %v", err)
		}
	})
}

// inLargeWorld founds the registry among peers whose links are idle, and gives one of them a name.
func inLargeWorld(t *testing.T) (w *world, holder *machine) {
	w = startWorld(t, 1, 40, true)
	holder = w.machines[20]
	holder.getOrCreate(nameKey("a"), func(model.TaskID, bool) {})
	w.run(time.Minute)
	w.restIdle()
	w.dials = 0
	return w, holder
}

func TestANewLeaderDialsOnlyThePeersThatUseTheRegistry(t *testing.T) {
	w, holder := inLargeWorld(t)
	old := w.machine(holder.d.View().Leader)
	w.end(msg.PeerDead{Notice: msg.ProofProvider}, old)
	for _, asker := range w.machines[30:32] {
		if found := asker.ask(msg.FindName, nameKey("a"), "").Holder; found == nil {
			t.Errorf("%s does not find the name", asker.id)
		}
	}
	w.run(time.Minute)
	if most := 4 * wantedVoters; w.dials > most { // for the new voter, the holder and the two that ask
		t.Errorf("%d links were woken, want at most %d", w.dials, most)
	}
	for _, m := range w.running() {
		if voters := m.charter.Voters; len(voters) != wantedVoters || slices.Contains(voters, old.id) {
			t.Errorf("%s has stored the voters %v", m.id, voters)
		}
	}
}

func TestAPeerWithANameKeepsItsLinkToTheLeaderConnected(t *testing.T) {
	w, holder := inLargeWorld(t)
	leader := w.machine(holder.d.View().Leader)
	if w.wires[[2]*machine{holder, leader}].isIdle {
		t.Error("the link is idle while the name is in use")
	}
	holder.kill(nameKey("a"))
	w.run(time.Second)
	w.restIdle()
	if !w.wires[[2]*machine{holder, leader}].isIdle {
		t.Error("the link is connected after the name has ended")
	}
}

// The leader owns a job, and dies before the registry has heard of that job's follower.
func TestANameStaysWhileAPeerHasItsJobsLog(t *testing.T) {
	w, holder := inLargeWorld(t)
	owner, follower := w.machine(holder.d.View().Leader), w.machines[30]
	owner.getOrCreate(nameKey("b"), func(model.TaskID, bool) {})
	w.run(time.Second)
	follower.logs = append(follower.logs, owner.job)
	w.end(msg.PeerDead{Refused: true}, owner)
	a, why := holder.try(msg.RegistryRequest{Op: msg.FindName, Key: nameKey("b")}, 10*time.Second)
	if a != nil || !strings.Contains(why, "has no owner now") {
		t.Errorf("the answer is %+v, and the reason to wait %q", a, why)
	}
}

// All machines have given each other up. The voters then meet a little sooner than the holder of a name meets them.
func TestANameOutlastsAnOutageOfAllLinks(t *testing.T) {
	for holderReturns, wantCreated := range map[bool]bool{true: false, false: true} {
		w := newWorld(t, 1, 5)
		w.run(10 * time.Second)
		isNoVoter := func(m *machine) bool { return m.d.voter == nil }
		holder := w.machines[slices.IndexFunc(w.machines, isNoVoter)]
		holder.getOrCreate(nameKey("till"), func(model.TaskID, bool) {})
		w.run(10 * time.Second)
		for i, m := range w.machines {
			m.side = i
		}
		w.rewire()
		w.run(2 * time.Minute)

		var answers []bool
		note := func(_ model.TaskID, isCreated bool) { answers = append(answers, isCreated) }
		w.machines[0].getOrCreate(nameKey("till"), note)
		w.cut(holder)
		w.run(4 * time.Second)
		if holderReturns {
			w.cut()
		}
		w.run(msg.RelayedReturnWait - time.Second)
		if !slices.Equal(answers, []bool{wantCreated}) {
			t.Errorf("the holder returns: %t; another actor was created: %v", holderReturns, answers)
		}
	}
}
