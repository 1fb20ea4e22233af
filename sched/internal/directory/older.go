package directory

import (
	"slices"
	"time"

	"github.com/raygo/raygo/sched/msg"
)

// A peer of 0.3.0 founds a directory, or continues one, when every linked peer has agreed to its poll. It tells nobody
// that it has no charter, or where its copy ends. So beside such a peer this one leaves both tasks to it, and agrees
// only where it would go on itself.

// urgeEvery is how often such a peer is asked to poll.
const urgeEvery = time.Second

// older is what this peer keeps for peers of 0.3.0.
type older struct {
	// urgeAt is the earliest time to ask one to poll again. olderObstacle is its last answer.
	urgeAt        time.Time
	olderObstacle string
}

func (d *Directory) olderPeers() []string {
	return slices.DeleteFunc(d.linkedPeers(), func(p string) bool { return !d.links[p].isOlder })
}

// leavesToOlder reports whether a peer of 0.3.0 is to go on in this one's place. A voter has the better copy.
func (d *Directory) leavesToOlder() bool {
	keeps := d.hasCopy() && d.isNamedVoter()
	return !keeps && len(d.olderPeers()) > 0
}

// urgeOlder asks for a poll. A cluster is to have its directory before the last such peer is upgraded, because its
// first peer may be long gone.
func (d *Directory) urgeOlder() {
	isWanted := len(d.requests) > 0 || (!d.isFounded() && !d.isClient)
	if !isWanted || d.leaderInReach().peer != "" || d.step.Now.Before(d.urgeAt) || !d.leavesToOlder() {
		return
	}
	d.send(slices.MinFunc(d.olderPeers(), d.byAge), &msg.Directory{Wanted: true})
	d.urgeAt = d.step.Now.Add(urgeEvery)
	d.wakeAfter(urgeEvery)
}

func (d *Directory) answerPoll(from string, number uint64) {
	a := &msg.PollAnswer{Poll: number, Charter: d.charter}
	if !d.hasNobodyToWaitFor() || !d.leavesToOlder() {
		a.Objection = d.objection()
	}
	d.send(from, &msg.Directory{Polled: a})
}

// objection says why a peer of 0.3.0 has no leader, as this one sees it.
func (d *Directory) objection() string {
	if leader := d.leaderInReach().peer; leader != "" {
		return "the directory's leader, peer " + leader + ", is out of reach"
	}
	return d.obstacle()
}
