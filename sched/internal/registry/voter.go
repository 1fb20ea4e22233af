package registry

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/replica"
	"github.com/raygo/raygo/sched/internal/failover"
)

// wantedVoters is how many members package replica gives a log.
const wantedVoters = 3

// steadyTime is how long the members must have been the same before the lead is handed over. Raft does not take
// it during a change of members, and a hand-over that fails stops the log for seconds.
const steadyTime = 200 * time.Millisecond

// voter is this peer's copy of the registry. It is the replica.Host of its log.
type voter struct {
	d *Registry

	// founding is the ID of the founding that this copy belongs to.
	founding uint64

	log   *replica.Log
	state *state

	// write is the number of the last write that the log has asked for.
	write uint64

	// wakeAt is the time for which the log's timer was last set.
	wakeAt time.Time

	// steadyAt is steadyTime after the last change of members. The lead is not handed over before
	// it.
	steadyAt time.Time
}

// hasCopy reports whether this peer has a copy that has had its first snapshot.
func (d *Registry) hasCopy() bool {
	return d.voter != nil && d.voter.state.founding.ID != 0 && d.voter.log.Err() == nil
}

// votes reports whether this peer is a voter by its own copy.
func (d *Registry) votes() bool { return d.hasCopy() && slices.Contains(d.voter.voters(), d.self) }

// isBeginning reports whether this peer has begun a registry whose log is not on disk yet.
func (d *Registry) isBeginning() bool {
	return d.voter != nil && d.voter.founding != d.charter.Founding.ID
}

// keep makes a log this peer's copy.
func (v *voter) keep(log *replica.Log) {
	log.NeverEnds()
	v.log = log
	v.d.voter = v
	v.d.dirty = true
}

// begin starts a log from a state, with this peer as its only voter. It gives the founding its ID.
func (d *Registry) begin(f msg.Founding, s *state) {
	f.ID = d.rand.Uint64() | 1
	s.founding = f
	s.ratified = false
	v := &voter{d: d, founding: f.ID, state: s}
	v.keep(replica.Start(v, d.self, d.step.Now))
}

// restore makes this peer's copy from the records that an earlier run has stored. If that run ended between writing
// the copy and the charter, the copy counts: it is what can be lost.
func (d *Registry) restore(records []replica.Record) {
	v := &voter{d: d, state: newState()}
	v.keep(replica.Restore(v, records))
	v.founding = v.state.founding.ID
	if v.log.Err() == nil && v.founding != d.charter.Founding.ID {
		d.adopt(msg.Charter{Founding: v.state.founding, Voters: v.voters()})
	}
}

// dropCopy ends this peer's copy of the log. The write says what becomes of its file.
func (d *Registry) dropCopy(w *msg.RegistryWrite) {
	d.voter = nil
	d.write(w)
	d.resign()
}

// hearLog passes a message of the replicated log to this peer's copy. An invitation makes a copy first.
func (d *Registry) hearLog(from string, m *msg.RegistryLog) {
	isOwn := m.Founding == d.charter.Founding.ID && !d.isBeginning()
	if isOwn && m.Message.Invites && (d.voter == nil || d.voter.log.Replaces(&m.Message)) {
		v := &voter{d: d, founding: m.Founding, state: newState()}
		v.keep(replica.Join(v, &m.Message))
	}
	if isOwn && d.voter != nil {
		d.voter.log.Receive(from, &m.Message)
	} else if refusal := m.Message.Refusal(); refusal != nil && !d.isBeginning() {
		d.send(from, &msg.Registry{Log: &msg.RegistryLog{Founding: m.Founding, Message: *refusal}})
	}
}

// isLeftBehind reports whether the registry serves without this copy, and none of those is left who could say so.
func (v *voter) isLeftBehind() bool {
	d := v.d
	if len(d.serving) == 0 || d.isNamedVoter() || !d.hasCopy() || v.log.CanCommit() {
		return false
	}
	followsNobody := v.log.Leader() == "" || v.log.Leader() == d.self
	return followsNobody && !slices.ContainsFunc(v.voters(), func(peer string) bool { return d.serving[peer] != 0 })
}

// run does what is due in the log, hands the lead over if another peer should have it, and sets the
// next timer.
func (v *voter) run() {
	d := v.d
	v.preferNearVoter()
	v.log.Run(d.step.Now)
	if v.isLeftBehind() {
		v.log.Dismiss()
	}
	if err := v.log.Err(); err != nil {
		d.dropCopy(&msg.RegistryWrite{Damaged: replica.IsDamage(err)})
		return
	}
	if heir := v.heir(); heir != "" {
		v.log.HandOver(heir)
		d.dirty = true
	}
	if next := v.log.Next(); !next.IsZero() && !next.Equal(v.wakeAt) {
		v.wakeAt = next
		d.wakeAfter(next.Sub(d.step.Now))
	}
}

// preferNearVoter has a leader keep its majority at its own site. It reports whether the log must run for that.
func (v *voter) preferNearVoter() bool {
	near := ""
	if v.log.Term() != 0 {
		near = failover.NearFollower(v.log, v.d.step.Sites, v.Candidates)
	}
	return v.log.Prefer(near)
}

// SitesChanged says that Step.Sites has changed.
func (d *Registry) SitesChanged() {
	if d.hasCopy() && d.voter.preferNearVoter() {
		d.dirty = true
	}
}

func (d *Registry) drains(peer string) bool { return d.step.Drains.Has(peer) }

// heir names a voter that should lead in this one's place, because it is likelier to stay.
func (v *voter) heir() string {
	d := v.d
	if (!d.drains(d.self) && !d.transient) || d.step.Now.Before(v.steadyAt) {
		return ""
	}
	for _, peer := range v.Candidates() {
		if (d.drains(d.self) || !d.links[peer].transient) && v.log.CanHandOver(peer) {
			return peer
		}
	}
	return ""
}

// voters lists the peers that vote by this copy.
func (v *voter) voters() (peers []string) {
	for _, m := range v.log.Members() {
		if m.Voter {
			peers = append(peers, m.Peer)
		}
	}
	return peers
}

// absentHealth is the health that a job's log gives a peer out of reach, with two exceptions. The registry loses
// nothing by a change of leader, so a majority does not wait for a suspect. And a word may be wrong, so the survivor of
// two goes on by it under a new founding (recovery.go).
func absentHealth(p msg.Presence) replica.Health {
	health := max(failover.HealthOf(p), replica.Down)
	if health == replica.Suspect || !p.MayReturn() {
		return replica.Dead
	}
	return health
}

// Health implements replica.Host. A transient voter counts as leaving when there are enough others.
func (v *voter) Health(peer string) replica.Health {
	d := v.d
	switch l := d.links[peer]; {
	case peer == d.self:
		return replica.Up
	case l == nil:
		return absentHealth(d.presence.Watch(peer))
	case d.drains(d.self) && len(v.Candidates()) == 0: // All peers stop, and any two voters may start again.
	case d.drains(peer) || (l.transient && l.status != nil && !slices.Contains(v.Candidates(), peer)):
		return replica.Leaving
	}
	return replica.Up
}

// canVote reports whether a peer in reach could be made a voter. Two temporary ones would take the majority with them.
func (d *Registry) canVote(peer string) bool {
	l := d.links[peer]
	if l.status == nil { // Any other is about to send one.
		return !d.drains(peer) && l.isIdle
	}
	return !d.drains(peer) && d.strangers[peer] == nil && (!l.status.Temporary || d.isTemporary)
}

// Candidates lists the peers that have run longest first, and transient ones only where there are too few others.
func (v *voter) Candidates() []string {
	d := v.d
	peers := slices.DeleteFunc(d.linkedPeers(), func(p string) bool { return !d.canVote(p) })
	slices.SortFunc(peers, d.byAge)
	staying := slices.DeleteFunc(slices.Clone(peers), func(p string) bool { return d.links[p].transient })
	if len(staying) >= wantedVoters-1 {
		return staying
	}
	return union(staying, peers)
}

// Send implements replica.Host.
func (v *voter) Send(peer string, m *replica.Message) {
	v.d.send(peer, &msg.Registry{Log: &msg.RegistryLog{Founding: v.founding, Message: *m}})
}

// Write implements replica.Host.
func (v *voter) Write(r *replica.Record) bool {
	v.write = v.d.write(&msg.RegistryWrite{Record: r})
	return false
}

// Reset implements replica.Host.
func (v *voter) Reset() { v.state = newState() }

// Apply implements replica.Host.
func (v *voter) Apply(entries []byte) error { return v.state.apply(entries) }

// Snapshot implements replica.Host.
func (v *voter) Snapshot() []byte { return v.state.snapshot() }

// Lead implements replica.Host. Registry.lead does the rest, after each run of the log.
func (v *voter) Lead() { v.MembersChanged() }

// MembersChanged implements replica.Host.
func (v *voter) MembersChanged() {
	v.steadyAt = v.d.step.Now.Add(steadyTime)
	v.d.wakeAfter(steadyTime)
}

// Resign implements replica.Host.
func (v *voter) Resign() { v.d.resign() }
