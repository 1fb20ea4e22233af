package gateway

import (
	"context"
	"errors"
	"maps"
	"slices"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// proxy is the worker of one proxy actor. It stands between two jobs: home is the caller's, and the
// host is the actor's. Only one goroutine uses it.
type proxy struct {
	dial Dial
	// show passes on what the actor prints during the proxy's calls.
	show func(*ipc.Log)
	home *session // the caller's job
	// creation is the attempt of the proxy's own constructor, which lasts as long as the proxy. A
	// Stop for it ends the proxy.
	creation ipc.Mark
	// actor is the real actor, in the host.
	actor raygo.TaskID
	// classes are the classes that home has defined, by their numbers.
	classes map[uint32]*ipc.Class

	// calls has every unfinished call, by its ID at home. Each is also in either queue or sent. The
	// peer sends a worker only so many calls ahead, which bounds all three.
	calls map[raygo.TaskID]*call
	// queue has the calls that are not submitted to the host yet, in their order of arrival.
	queue []*call
	// sent has the submitted calls, by their IDs in the host.
	sent map[raygo.TaskID]*call

	// early is the last Credit for an unknown call. A generator's first Credit comes just before
	// its Execute.
	early credit

	host    *session        // the actor's job; nil until a call needs it
	defined map[uint32]bool // classes that the host knows
	// halted says that the host's last Limits forbid further calls.
	halted bool

	// outward copies the objects behind arguments to the host, and inward copies those behind
	// results back. Both are nil while there is no host.
	outward *copier
	// inward copies from the host to home.
	inward *copier
	// former are the inward copiers of lost connections. Each stays until home has answered its
	// promises, so that it can fail them.
	former []*copier
	// waiting are the calls whose next result has refs inside. They go on when inward is idle.
	waiting []*call
}

// credit says that the caller has taken n items of a generator's call.
type credit struct {
	task raygo.TaskID
	n    uint32
}

// call is one call of the actor.
type call struct {
	ipc.Execute
	options *raygo.Options
	// stopped says that the host has been asked to cancel the call.
	stopped bool
	arguments
	results
}

// errOver ends a proxy in good order.
var errOver = errors.New("the proxy is not needed any more")

// Serve is the worker of a proxy actor on conn. It returns when the peer ends it, or ctx ends. show gets what
// the actor writes during the proxy's calls.
func Serve(ctx context.Context, conn *ipc.Conn, dial Dial, show func(*ipc.Log)) error {
	home, err := open(ctx, conn, ipc.RoleWorker)
	if err != nil {
		return err
	}
	p := &proxy{
		dial: dial, show: show, home: home, classes: map[uint32]*ipc.Class{},
		calls: map[raygo.TaskID]*call{}, sent: map[raygo.TaskID]*call{},
	}
	defer home.close()
	defer p.leaveHost()
	for err == nil {
		err = p.step(ctx)
	}
	if errors.Is(err, errOver) {
		home.flush()
		_ = conn.Drain(ctx) // it fails if the peer has hung up
		return nil
	}
	return err
}

// step waits for one frame and does all that follows from it.
func (p *proxy) step(ctx context.Context) (err error) {
	var fromHost chan frame
	if p.host != nil {
		fromHost = p.host.frames
	}
	if len(p.home.frames)+len(fromHost) == 0 {
		p.home.flush()
		if p.host != nil {
			p.host.flush()
		}
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case f, open := <-p.home.frames:
		if !open {
			return errOver
		}
		err = p.fromHome(f)
	case f, open := <-fromHost:
		lost := ipc.ErrClosed
		if open {
			lost = p.fromHost(f)
		}
		if lost != nil {
			p.loseHost(ctx, lost)
		}
	}
	p.bringWaiting()
	if err == nil && len(p.queue) > 0 && p.reachHost(ctx) {
		p.submitQueued()
	}
	return err
}

// fromHome handles one frame from the caller's job. It returns errOver if the proxy is to end.
func (p *proxy) fromHome(f frame) error {
	switch f.kind {
	case ipc.TypeClass:
		class := &ipc.Class{}
		id, err := ipc.ParseNumbered(f.payload, class)
		p.classes[id] = class
		return err
	case ipc.TypeForget:
		id, err := ipc.ParseForget(f.payload)
		if p.host != nil && p.defined[id] {
			p.host.send(func(b []byte) []byte { return ipc.AppendForget(b, id) })
		}
		delete(p.classes, id)
		delete(p.defined, id)
		return err
	case ipc.TypeExecute:
		x, err := ipc.ParseExecute(f.payload)
		if err == nil {
			p.execute(&x)
		}
		return err
	case ipc.TypeStop:
		mark, err := ipc.ParseMark(f.payload)
		if err != nil {
			return err
		}
		return p.stop(mark.Task)
	case ipc.TypeCredit:
		task, n, err := ipc.ParseStreamMark(f.payload)
		p.credited(credit{task, n})
		return err
	case ipc.TypeAlloced:
		room, err := ipc.ParseAlloced(f.payload)
		if err == nil && (p.inward == nil || !p.inward.room(&room)) {
			p.roomForResult(&room)
		}
		return err
	case ipc.TypeReady:
		r, err := ipc.ParseReady(f.payload)
		if err == nil && !p.readyAtHome(r.ID, &value{r.Value, f.nested}) {
			p.home.ignore(&r.Value)
		}
		return err
	case ipc.TypeRefused, ipc.TypeShutdown:
		return errOver
	}
	return nil
}

// readyAtHome reports whether a copier has taken a Ready.
func (p *proxy) readyAtHome(id raygo.ObjectID, v *value) bool {
	for _, k := range p.former {
		if k.readyAtTarget(id, v) {
			p.former = slices.DeleteFunc(p.former, (*copier).idle)
			return true
		}
	}
	return p.host != nil && (p.inward.readyAtTarget(id, v) || p.outward.readyAtSource(id, v))
}

// fromHost handles one frame from the actor's job. An error ends the connection to that job.
func (p *proxy) fromHost(f frame) error {
	switch f.kind {
	case ipc.TypeReady:
		r, err := ipc.ParseReady(f.payload)
		v := &value{r.Value, f.nested}
		if err == nil && !p.ready(r.ID, v) && !p.outward.readyAtTarget(r.ID, v) && !p.inward.readyAtSource(r.ID, v) {
			p.host.ignore(&r.Value)
		}
		return err
	case ipc.TypeStreamState:
		s, err := ipc.ParseStreamState(f.payload)
		if err == nil {
			p.streamGrew(&s)
		}
		return err
	case ipc.TypeAlloced:
		room, err := ipc.ParseAlloced(f.payload)
		if err == nil {
			p.outward.room(&room)
		}
		return err
	case ipc.TypeLog:
		var lines ipc.Log
		err := ipc.Unmarshal(f.payload, &lines)
		if err == nil {
			p.show(&lines)
		}
		return err
	case ipc.TypeLimits:
		limits, err := ipc.ParseLimits(f.payload)
		p.halted = limits.Halt || len(limits.Full) > 0
		return err
	case ipc.TypeRefused:
		return refusal(f.payload)
	}
	return nil
}

// execute takes the proxy's constructor, or a call.
func (p *proxy) execute(x *ipc.Execute) {
	c := &call{Execute: *x, options: &p.classes[x.Class].Options}
	switch o := c.options; {
	case o.Actor != nil && o.Actor.IsProxy():
		p.creation, p.actor = ipc.Mark{Task: x.Task, Award: x.Award}, *o.Actor.ProxyOf
		alive := ipc.Yield{Task: x.Task, Award: x.Award, Outcome: ipc.Outcome{Value: ipc.Value{Kind: ipc.ValueInline}}}
		p.home.send(func(b []byte) []byte { return ipc.AppendYield(b, &alive) })
	case o.Method != nil:
		if p.early.task == x.Task {
			c.credit = p.early.n
		}
		p.calls[x.Task], p.queue = c, append(p.queue, c)
	default:
		p.fail(c, failed(raygo.Fail(raygo.CodeRefused, "the variable %s is for the peer's own use", WorkerMark)))
	}
}

// stop cancels a call, or ends the proxy.
func (p *proxy) stop(task raygo.TaskID) error {
	if task == p.creation.Task {
		end := ipc.Result{Task: task, Award: p.creation.Award, Status: ipc.StatusOK}
		p.home.send(func(b []byte) []byte { return ipc.AppendResult(b, &end) })
		return errOver
	}
	switch c := p.calls[task]; {
	case c == nil || c.stopped:
	case c.atHost.IsZero():
		p.end(c, ipc.StatusNotStarted, nil)
	default:
		c.stopped = true
		cancel := ipc.CancelRequest{Task: c.atHost, Recursive: true}
		p.host.send(func(b []byte) []byte { return ipc.AppendCancel(b, cancel) })
	}
	return nil
}

// reachHost attaches to the actor's job, unless the proxy is attached. If it cannot, all calls fail.
func (p *proxy) reachHost(ctx context.Context) bool {
	if p.host != nil {
		return true
	}
	p.home.flush()
	host, err := open(ctx, p.dial(p.actor.Job()), ipc.RoleDriver)
	if err != nil {
		p.failAll(p.calls, outOfReach(p.actor, err))
		return false
	}
	p.host, p.defined, p.halted = host, map[uint32]bool{}, false
	p.outward, p.inward = newCopier(p.home, host), newCopier(host, p.home)
	return true
}

// loseHost fails the calls that were under way, since they may have run. The job closes at this peer
// whether it has ended or a link has broken. Only another try to attach tells which.
func (p *proxy) loseHost(ctx context.Context, why error) {
	p.outward.loseTarget()
	p.inward.loseSource(raygo.Fail(raygo.CodeObjectLost,
		"the object is of job %s, which ended or became unreachable before it was copied", p.actor.Job()))
	if !p.inward.idle() {
		p.former = append(p.former, p.inward)
	}
	p.outward, p.inward, p.waiting = nil, nil, nil
	p.leaveHost()
	for _, c := range p.queue {
		c.arguments = arguments{}
	}
	if len(p.sent) > 0 && p.reachHost(ctx) {
		p.failAll(p.sent, unavailable(p.actor, why))
	}
}

func (p *proxy) leaveHost() {
	if p.host != nil {
		p.host.close()
		p.host = nil
	}
}

// failAll fails calls that the present host connection, if there is one, knows nothing of.
func (p *proxy) failAll(calls map[raygo.TaskID]*call, why *raygo.Failure) {
	for _, c := range slices.Collect(maps.Values(calls)) {
		delete(p.sent, c.atHost)
		c.arguments = arguments{}
		p.fail(c, failed(why))
	}
}

// outOfReach is the failure of a call whose actor's job cannot be attached to.
func outOfReach(actor raygo.TaskID, err error) *raygo.Failure {
	f, _ := errors.AsType[*raygo.Failure](err)
	switch {
	case f == nil:
	case f.Code == raygo.CodeNotYours:
		return f
	case jobIsGone(f):
		return &raygo.Failure{
			Code: raygo.CodeActorDied, Actor: actor.String(), Message: "the actor has ended with its job: " + f.Message,
			Reason: raygo.ReasonCreatorEnded,
		}
	}
	return unavailable(actor, err)
}

// jobIsGone reports whether a failure to attach to a job says that it has ended, or never was.
func jobIsGone(f *raygo.Failure) bool {
	return f.Code == raygo.CodeJobEnded || f.Code == raygo.CodeRefused
}

// unavailable returns the failure of a call that may or may not have run, because the actor's job was lost.
func unavailable(actor raygo.TaskID, why error) *raygo.Failure {
	f := raygo.Fail(raygo.CodeActorUnavailable,
		"the actor's job is unreachable, and the call may or may not have run: %v", why)
	f.Actor = actor.String()
	return f
}
