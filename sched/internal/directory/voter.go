package directory

import (
	"cmp"
	"slices"
	"time"

	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sched/replica"
)

// wantedVoters is how many members package replica gives a log.
const wantedVoters = 3

// steadyTime is how long the members must have been the same before the lead is handed over. Raft does not take
// it during a change of members, and a hand-over that fails stops the log for seconds.
const steadyTime = 200 * time.Millisecond

// voter is this peer's copy of the directory. It is the replica.Host of its log.
type voter struct {
	d *Directory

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

// begin founds a directory, from this peer's copy of the last one if it has any.
func (d *Directory) begin(f msg.Founding) {
	v := &voter{d: d, founding: f.ID, state: newState()}
	if old := d.voter; old != nil && old.isWhole() {
		old.log.Salvage()
		earlier := old.state.founding.Inherits
		f.Inherits = append([]msg.Fence{{Founding: old.founding, Number: old.state.fence}},
			earlier[:min(len(earlier), maxInherits-1)]...)
		v.state = old.state
	}
	v.state.founding, v.state.ratified = f, false
	v.log = replica.Start(v, d.self, d.step.Now)
	d.voter, d.dirty = v, true
}

// restore makes this peer's copy from the records that an earlier run has stored.
func (d *Directory) restore(records []replica.Record) {
	v := &voter{d: d, state: newState()}
	v.log = replica.Restore(v, records)
	v.founding, d.voter = v.state.founding.ID, v
	if v.log.Err() != nil {
		return
	}
	d.learn(msg.Charter{Founding: v.state.founding, Voters: v.members()})
	if v.founding != d.charter.Founding.ID {
		d.giveWay()
	}
}

// giveWay drops the copy of a directory that another has replaced. The values that the other has not inherited
// go to this peer, which puts them there.
func (d *Directory) giveWay() {
	v := d.voter
	v.log.Salvage()
	replaced := &msg.DirectoryReplaced{}
	for _, k := range sortedKeys(v.state.values) {
		put := v.state.values[k]
		inherited := slices.ContainsFunc(d.charter.Founding.Inherits, func(last msg.Fence) bool {
			return last.Founding == put.fence.Founding && last.Number >= put.fence.Number
		})
		if !inherited {
			replaced.Values = append(replaced.Values, msg.DirectoryRequest{Op: msg.AdoptValue, Key: k, Value: put.data})
		}
	}
	if len(replaced.Values) > 0 {
		d.step.Emit(replaced)
	}
	d.dropCopy()
}

// dropCopy deletes this peer's copy of the log, in memory and on disk.
func (d *Directory) dropCopy() {
	d.voter = nil
	d.write(&msg.DirectoryWrite{})
	d.resign()
	d.endPoll("")
}

// hearLog passes a message of the replicated log to this peer's copy. An invitation makes a copy
// first. Messages of another founding are ignored.
func (d *Directory) hearLog(from string, m *msg.DirectoryLog) {
	if m.Founding != d.charter.Founding.ID || d.voter != nil && m.Founding != d.voter.founding {
		return
	}
	if m.Message.Invites && (d.voter == nil || d.voter.log.Replaces(&m.Message)) {
		d.voter = &voter{d: d, founding: m.Founding, state: newState()}
		d.voter.log = replica.Join(d.voter, &m.Message)
	}
	if d.voter != nil {
		d.voter.log.Receive(from, &m.Message)
	} else if refusal := m.Message.Refusal(); refusal != nil {
		d.send(from, &msg.Directory{Log: &msg.DirectoryLog{Founding: m.Founding, Message: *refusal}})
	}
}

// run does what is due in the log, hands the lead over if another peer should have it, and sets the
// next timer.
func (v *voter) run() {
	d := v.d
	v.log.Run(d.step.Now)
	if v.log.Err() != nil {
		d.dropCopy()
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

// heir names a voter that should lead in this one's place, because it is likelier to stay.
func (v *voter) heir() string {
	d := v.d
	if !d.draining && !d.transient || !v.state.ratified || d.step.Now.Before(v.steadyAt) {
		return ""
	}
	for _, peer := range v.Candidates() {
		if (d.draining || !d.links[peer].transient) && v.log.CanHandOver(peer) {
			return peer
		}
	}
	return ""
}

// isWhole reports whether the copy has had its first snapshot.
func (v *voter) isWhole() bool { return v.state.founding.ID != 0 && v.log.Err() == nil }

// members lists the peers that keep the log, with those that are about to become voters.
func (v *voter) members() (peers []string) {
	for _, m := range v.log.Members() {
		peers = append(peers, m.Peer)
	}
	return peers
}

// Health lets the voters go on without a suspect at once. Unlike a job, the directory loses nothing by a
// change of leader. A transient voter counts as leaving when there are enough others.
func (v *voter) Health(peer string) replica.Health {
	d := v.d
	switch l := d.links[peer]; {
	case peer == d.self:
		return replica.Up
	case l == nil:
		if p := d.presence.Watch(peer); p.WaitedFor() && !p.Suspect {
			return replica.Down
		}
		return replica.Dead
	case d.draining && len(v.Candidates()) == 0: // The whole cluster stops, and any two voters may start it again.
	case l.draining || l.transient && !slices.Contains(v.Candidates(), peer):
		return replica.Leaving
	}
	return replica.Up
}

// Candidates lists the peers that have run longest first, and transient ones only where there are too few others.
func (v *voter) Candidates() []string {
	d := v.d
	peers := slices.DeleteFunc(d.linkedPeers(), func(p string) bool { return d.links[p].draining })
	slices.SortStableFunc(peers, func(a, b string) int {
		return cmp.Compare(d.known[a].incarnation, d.known[b].incarnation)
	})
	staying := slices.DeleteFunc(slices.Clone(peers), func(p string) bool { return d.links[p].transient })
	if len(staying) >= wantedVoters-1 {
		return staying
	}
	return union(staying, peers)
}

// Send implements replica.Host.
func (v *voter) Send(peer string, m *replica.Message) {
	v.d.send(peer, &msg.Directory{Log: &msg.DirectoryLog{Founding: v.founding, Message: *m}})
}

// Write implements replica.Host.
func (v *voter) Write(r *replica.Record) bool {
	v.write = v.d.write(&msg.DirectoryWrite{Record: r})
	return false
}

// Reset implements replica.Host.
func (v *voter) Reset() { v.state = newState() }

// Apply implements replica.Host.
func (v *voter) Apply(entries []byte) error { return v.state.apply(entries) }

// Snapshot implements replica.Host.
func (v *voter) Snapshot() []byte { return v.state.snapshot() }

// Lead implements replica.Host. Directory.lead does the rest, after each run of the log.
func (v *voter) Lead() { v.MembersChanged() }

// MembersChanged implements replica.Host.
func (v *voter) MembersChanged() {
	v.steadyAt = v.d.step.Now.Add(steadyTime)
	v.d.wakeAfter(steadyTime)
}

// Resign implements replica.Host.
func (v *voter) Resign() { v.d.resign() }
