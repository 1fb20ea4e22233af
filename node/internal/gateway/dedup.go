package gateway

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// While its visit is open (visit.go), a proxy makes each call count once:
//
//  1. It submits the call under an ID that follows from the call's ID at home. So every connection and incarnation uses
//     the same ID, and the host answers a repeated call with the result that it has kept.
//  2. If it loses the host, it queues the calls that were under way again.
//  3. When home has logged the call's end, nobody will repeat the call. The proxy then lets the host forget it.
//
// A task's ID consists of a job, a process and a number. Call (home, caller, 7) becomes (host, visitor, 7). A process
// that uses up its numbers begins another round of them, which the process's part of the ID counts: see
// model.NumberedTask. The round is carried over too.

// firstRetryRound is the first round of the visitor's IDs for the retries of generators. No caller gets so far within
// two years.
const firstRetryRound = 1 << 14

var errSettled = errors.New("its caller has abandoned it")

// repeatable reports whether the host can answer a call a second time. It keeps results, but no streams.
func (c *call) repeatable() bool { return !c.options.Generator && c.options.NumReturns != 0 }

// idAtHost returns the ID under which to submit a call.
func (p *proxy) idAtHost(c *call) model.TaskID {
	switch {
	case !p.visit.isOpen():
		return p.host.newTask()
	case c.repeatable() || c.Attempt == 0:
		return p.visitorsID(c.Task)
	}
	return p.retryID(c)
}

// visitorsID gives a call the round and the number among the visitor's IDs that it has among its caller's.
func (p *proxy) visitorsID(atHome model.TaskID) model.TaskID {
	proc := p.visit.visitor
	if caller := p.creation.Task.Proc(); caller.Gave(atHome) {
		proc += atHome.Proc() - caller // the caller's round
	}
	return model.NewTaskID(p.actor.Job(), proc, atHome.Seq())
}

// retryID returns the ID for a later attempt of a call that is not repeatable. That has to run anew, so the host must
// not take it for the first attempt. It keeps its number, and each attempt has a round of its own.
func (p *proxy) retryID(c *call) model.TaskID {
	round := firstRetryRound + uint64(c.Attempt%firstRetryRound)
	return model.NumberedTask(p.actor.Job(), p.visit.visitor, round*model.SeqLimit+uint64(c.Task.Seq()))
}

// requeue puts the calls that were under way back in front of the queue, if they can be sent again.
func (p *proxy) requeue() {
	var again []*call
	for _, c := range slices.Collect(maps.Values(p.sent)) {
		if p.visit.isOpen() && c.repeatable() && !c.isSettled {
			delete(p.sent, c.atHost)
			p.abandonResults(c)
			c.arguments, c.results, c.mayHaveRun = arguments{}, results{}, true
			again = append(again, c)
		}
	}
	slices.SortFunc(again, func(a, b *call) int { return cmp.Compare(a.number, b.number) })
	p.queue = append(again, p.queue...)
}

// awaitLogged asks home to say when it will not send a call again. The hold keeps the question open even if
// the caller drops its ref.
func (p *proxy) awaitLogged(c *call) {
	p.home.sendIDs(ipc.TypeBorrow, c.Task.Object(0))
	p.home.want(model.WantLogged, c.Task.Object(0))
}

// logged lets the host forget the calls with these results, whose end is in home's log.
func (p *proxy) logged(results []model.ObjectID) {
	p.home.sendIDs(ipc.TypeRelease, results...)
	for _, id := range results {
		if c := p.calls[id.Task()]; c != nil {
			p.settle(c)
		}
	}
	if !p.visit.isOpen() {
		return
	}
	for _, id := range results {
		p.visit.unneeded = append(p.visit.unneeded, p.visitorsID(id.Task()).Object(0))
	}
	if p.host != nil {
		p.letGo(p.host)
	}
}

// settle makes sure that a call is not submitted again. Home has ended it without the proxy, as after a timeout.
func (p *proxy) settle(c *call) {
	c.isSettled = true
	if c.atHost.IsZero() {
		p.fail(c, failed(unavailable(p.actor, errSettled)))
	}
}
