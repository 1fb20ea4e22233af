package gateway

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

const (
	// hostWait is how long calls wait for the job of an actor that has checkpoints and outlives its program.
	// That job waits twice as long for the proxy.
	hostWait = 5 * time.Minute
	// hostRetry is the pause between two tries to attach to it.
	hostRetry = time.Second

	// retriesRound is the first round of IDs (see raygo.NumberedTask) for the retries of generators. No
	// caller gets so far within two years.
	retriesRound = 1 << 14
)

// dedupState lets a proxy resend calls to an actor with checkpoints without running them twice: see
// ipc.ProxyAttach. It is zero for other actors.
type dedupState struct {
	// visitor is the ID under which the host remembers the calls. The proxy's checkpoint has it too.
	visitor raygo.ProcID
	// lasts says that the actor can outlive its program, and so is worth waiting for.
	lasts bool
	// expired says that the host has given the visitor up. No call can be sent again since then.
	expired bool
	// over has the results at the host that the visitor need not hold any more, while there is no host to tell.
	// If the news is lost with a connection or an incarnation, they stay until the visitor ends. That concerns
	// at most the calls that were under way.
	over []raygo.ObjectID
}

// visiting reports whether the host remembers the proxy's calls.
func (v *dedupState) visiting() bool { return v.visitor != 0 && !v.expired }

// checkpoint encodes what the proxy's next incarnation needs.
func (v *dedupState) checkpoint() []byte {
	state := raygo.VisitOpen
	if v.lasts {
		state = raygo.VisitLasting
	}
	return binary.BigEndian.AppendUint64([]byte{byte(state)}, uint64(v.visitor))
}

// restore reads what checkpoint has written.
func (v *dedupState) restore(b []byte) {
	if len(b) == 9 {
		v.lasts, v.visitor = raygo.VisitState(b[0]) == raygo.VisitLasting, raygo.ProcID(binary.BigEndian.Uint64(b[1:]))
	}
}

var (
	errSuperseded = errors.New("a later incarnation of the proxy has taken over")
	errExpired    = errors.New("it has been unreachable for so long that it has forgotten the call")
	errSettled    = errors.New("its caller has abandoned it")
)

// greet tells a new connection to the host for which visitor it stands, or asks for one. A visitor begins
// only before the first call is submitted, because the host must know all calls that home may send again.
func (p *proxy) greet(ctx context.Context, host *session) error {
	begins := p.visitor == 0 && !p.hasSubmitted
	if !begins && !p.visiting() {
		return nil
	}
	v := ipc.ProxyAttach{Visitor: p.visitor, Actor: p.actor, Award: p.creation.Award, Begins: begins}
	if begins {
		v.Visitor = raygo.ProcID(rand.Uint64() | 1)
	}
	receipt := raygo.Receipt(host.welcome.Job, host.welcome.Proc)
	host.send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeVisit, &v) })
	host.want(ipc.WantValue, receipt)
	answer, err := host.await(ctx)
	switch {
	case err != nil:
		return err
	case answer.Kind != ipc.ValueInline || len(answer.Bytes) != 1:
		if !begins {
			p.expire()
		}
	case raygo.VisitState(answer.Bytes[0]) == raygo.VisitSuperseded:
		return errSuperseded
	case begins:
		p.visitor, p.lasts = v.Visitor, raygo.VisitState(answer.Bytes[0]) == raygo.VisitLasting
		p.yield(raygo.CheckpointIndex, p.checkpoint())
	default:
		host.sendIDs(ipc.TypeLetGo, p.over...)
	}
	p.over = nil
	return nil
}

// expire fails the calls that may have run, since the host cannot say any more whether they have. An old call
// may have run through a later incarnation, if this one's machine was frozen.
func (p *proxy) expire() {
	p.expired = true
	unknown := maps.Clone(p.calls)
	maps.DeleteFunc(unknown, func(_ raygo.TaskID, c *call) bool {
		return c.atHost.IsZero() && !c.mayHaveRun && time.Since(c.arrived) < hostWait
	})
	p.failAll(unknown, unavailable(p.actor, errExpired))
}

// repeatable reports whether the host can answer a call a second time. It keeps results, but no streams.
func (c *call) repeatable() bool { return !c.options.Generator && c.options.NumReturns != 0 }

// idAtHost returns the ID of a call in the host. With a visitor it follows from the call's ID at home.
func (p *proxy) idAtHost(c *call) raygo.TaskID {
	switch {
	case !p.visiting():
		return p.host.newTask()
	case c.repeatable() || c.Attempt == 0:
		return p.visitorsID(c.Task)
	}
	round := retriesRound + uint64(c.Attempt%retriesRound)
	return raygo.NumberedTask(p.actor.Job(), p.visitor, round*raygo.SeqLimit+uint64(c.Task.Seq()))
}

// visitorsID gives a call the number among the visitor's IDs that it has among its caller's.
func (p *proxy) visitorsID(atHome raygo.TaskID) raygo.TaskID {
	var rounds raygo.ProcID
	if caller := p.creation.Task.Proc(); caller.Gave(atHome) {
		rounds = atHome.Proc() - caller
	}
	return raygo.NewTaskID(p.actor.Job(), p.visitor+rounds, atHome.Seq())
}

// awaitLogged asks home to say when it will not send a call again. The hold keeps the question open even if
// the caller drops its ref.
func (p *proxy) awaitLogged(c *call) {
	p.home.sendIDs(ipc.TypeBorrow, c.Task.Object(0))
	p.home.want(raygo.WantLogged, c.Task.Object(0))
}

// logged lets the host forget the calls with these results, whose end is in home's log.
func (p *proxy) logged(results []raygo.ObjectID) {
	p.home.sendIDs(ipc.TypeRelease, results...)
	for _, id := range results {
		p.settled(p.calls[id.Task()])
	}
	if !p.visiting() {
		return
	}
	for _, id := range results {
		p.over = append(p.over, p.visitorsID(id.Task()).Object(0))
	}
	if p.host != nil {
		p.host.sendIDs(ipc.TypeLetGo, p.over...)
		p.over = p.over[:0]
	}
}

// settled makes sure that a call is not submitted again, if home has ended it without the proxy, as after a timeout.
func (p *proxy) settled(c *call) {
	if c == nil {
		return
	}
	c.isSettled = true
	if c.atHost.IsZero() {
		p.fail(c, failed(unavailable(p.actor, errSettled)))
	}
}

// requeue puts the calls that were under way back in front of the queue, if they can be sent again.
func (p *proxy) requeue() {
	var again []*call
	for _, c := range slices.Collect(maps.Values(p.sent)) {
		if p.visiting() && c.repeatable() && !c.isSettled {
			delete(p.sent, c.atHost)
			p.abandonResults(c)
			c.arguments, c.results, c.mayHaveRun = arguments{}, results{}, true
			again = append(again, c)
		}
	}
	slices.SortFunc(again, func(a, b *call) int { return cmp.Compare(a.number, b.number) })
	p.queue = append(again, p.queue...)
}

// waitsForHost reports whether calls should wait for another try after this failure to attach.
func (p *proxy) waitsForHost(err error) bool {
	isFinal := errors.Is(err, errSuperseded) || outOfReach(p.actor, err).Code != raygo.CodeActorUnavailable
	return p.mayLast(err) && !isFinal && time.Since(p.unreached) < hostWait
}

// mayLast reports whether the actor may be a detached one with checkpoints. Only the host can say so. Until it has
// been reached, it is enough that it has a log, which err may tell.
func (p *proxy) mayLast(err error) bool {
	if p.visitor != 0 || p.hasSubmitted {
		return p.visiting() && p.lasts
	}
	f, _ := errors.AsType[*raygo.Failure](err)
	return f != nil && f.Reason == raygo.ReasonLogWaits
}
