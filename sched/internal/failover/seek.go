package failover

import (
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/msg"
)

// In a large cluster a message to most peers costs a dial, so a new owner greets only those that may have its
// job open. The log names nearly all of them. A session that the log has not committed yet makes itself known:
// when it lacks an owner, it sends the followers a Rejoin with the last term that it knows.

// endedMeanwhile is what a session is told that has missed the end of its job.
const endedMeanwhile = "it ended while this machine was unreachable; a job that is not detached or submitted ends " +
	"when its program's machine is unreachable for longer than the grace period"

// seek tells a follower that this session waits for an owner.
func (s *Session) seek(peer string) {
	if !s.until.IsZero() && peer != s.owner && slices.Contains(s.last.Followers, peer) {
		s.f.send(peer, &msg.Rejoin{Job: s.job, Term: s.last.Term, Session: s.id})
	}
}

// sought handles a Rejoin by which a session looks for its owner. If this peer is not the owner yet, it
// greets the sender once it is.
func (f *Jobs) sought(from string, m *msg.Rejoin) {
	if slices.Contains(f.ended, m.Job) {
		f.send(from, &msg.JobOver{Job: m.Job, Session: m.Session, Reason: endedMeanwhile})
		return
	}
	f.links[from].seeksUntil = f.step.Now.Add(f.ownerWait())
	f.sayOwnerless(from, m.Job)
	f.refer(from, m)
	r := f.rosters[m.Job]
	if r != nil && r.mode().HasLog() && r.announced.Term > m.Term && r.executors[from] == nil {
		r.greet(from)
	}
}

// audience lists the peers in reach that are told of a change of owner.
func (c *Replica) audience() []string {
	named := map[string]bool{}
	for _, peer := range c.log.Senders() {
		named[peer] = true
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.f.links)), func(peer string) bool {
		return !named[peer] && c.roster.executors[peer] == nil && !c.f.isWorthTelling(peer)
	})
}

// isWorthTelling reports whether a peer in reach is told of a new owner even if the log does not name
// it: its connection is open anyway, or it has looked for an owner lately. That covers peers of a
// release that does not seek, because their connections are never closed while idle.
func (f *Jobs) isWorthTelling(peer string) bool {
	l := f.links[peer]
	return !l.IdleLink || f.step.Now.Before(l.seeksUntil)
}
