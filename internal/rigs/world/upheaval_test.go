package world

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// TestChatter lets its programs finish, and spares their peer. Here a job loses or changes its owner in the middle of
// its calls, and is then cancelled. The values and the order of the calls that do run are checked as there.

// owners returns the peers that take themselves for the job's owner.
func (ch *chatter) owners() []*Peer {
	return slices.DeleteFunc(slices.Clone(ch.w.peers), func(p *Peer) bool {
		_, owns := p.core.Activity(ch.j.ID)
		return !owns || !p.answers()
	})
}

// runUntilBusy returns just after some more calls were made, or after a few seconds without them.
func (ch *chatter) runUntilBusy(d *plan) {
	calls := len(ch.chats) + d.n(1, 150)
	_ = ch.w.Run(ch.w.now+8*time.Second, func() bool { return len(ch.chats) >= calls })
}

// upset does one of the things to an owner after which another may take its place.
func (ch *chatter) upset(d *plan, owner *Peer) {
	w, lasts := ch.w, d.time(time.Second, 90*time.Second)
	handOver := func() {
		for _, log := range owner.core.Logs() {
			if len(log.Successors) > 0 {
				owner.step(&msg.HandOver{Job: log.Job, To: log.Successors[0]})
			}
		}
	}
	upsets := []func(){
		func() { w.Partition([]*Peer{owner}, lasts) },
		func() { w.Pause(owner, lasts) },
		func() {
			w.fault("%s hands the job over", owner.Name)
			w.Drain(owner)
			handOver()
		},
		func() {
			w.Crash(owner, d.one(2))
			w.after(lasts, func() { w.Restart(owner) })
		},
	}
	upsets[d.n(0, len(upsets)-1)]()
}

// cancel asks each owner to end the job, and checks that no peer is left with any of it.
func (ch *chatter) cancel(d *plan) {
	w := ch.w
	w.fault("the job is cancelled")
	keeps := func(p *Peer) bool {
		return p.up && len(p.core.Jobs())+len(p.core.Logs())+len(p.core.Workers())+len(p.store) > 0
	}
	for w.err == nil && (w.now < w.lastFault || slices.ContainsFunc(w.peers, keeps)) {
		for _, owner := range ch.owners() {
			owner.step(&msg.JobEnded{Job: ch.j.ID, Reason: "it was cancelled", Force: d.one(2)})
		}
		_ = w.Run(w.now+5*time.Second, nil)
		if i := slices.IndexFunc(w.peers, keeps); i >= 0 && w.now > w.lastFault+20*time.Minute {
			p := w.peers[i]
			w.Fail("invariant 6: %s is left with %d objects, %+v and %+v",
				p.Name, len(p.store), p.core.Jobs(), p.core.Logs())
		}
	}
}

func TestChatterThatIsCutShort(t *testing.T) {
	for seed := *firstWorkload; seed < *firstWorkload+4*uint64(*chatters); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			d := &plan{rng: rand.New(rand.NewPCG(seed, 0x656e64))}
			ch := newChatter(seed, msg.Publishing(d.n(int(msg.PublishOnNeed), int(msg.PublishAtRandom))))
			ch.harmless, ch.j.detached = false, d.one(2)
			ch.runUntilBusy(d)
			ch.j.gone = true                 // So its end is no surprise to the world.
			if !ch.j.detached && !d.one(4) { // It gets a log, as for a detached actor or a laptop.
				ch.j.detached = true
				ch.j.owner.run(func() { ch.j.owner.step(&msg.StartLog{Job: ch.j.ID}) })
				ch.runUntilBusy(d)
			}
			for range d.n(0, 2) {
				if owners := ch.owners(); len(owners) > 0 {
					ch.upset(d, owners[0])
				}
				ch.runUntilBusy(d)
			}
			ch.cancel(d)
			if err := ch.w.err; err != nil {
				t.Error(err)
				if *shownWords != "" {
					t.Log(ch.w.Transcript(strings.Split(*shownWords, ",")...))
				}
			}
		})
	}
}
