package gateway

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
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
	actor model.TaskID
	// classes are the classes that home has defined, by their numbers.
	classes map[uint32]*ipc.Class

	// calls has every unfinished call, by its ID at home. Each is also in either queue or sent. The
	// peer sends a worker only so many calls ahead, which bounds all three.
	calls map[model.TaskID]*call
	// queue has the calls that are not submitted to the host yet, in their order of arrival.
	queue []*call
	// sent has the submitted calls, by their IDs in the host.
	sent map[model.TaskID]*call
	// arrivals counts the calls so far, and hasSubmitted says that one has gone to a host.
	arrivals     uint64
	hasSubmitted bool

	// visit lets the proxy send calls of an actor with checkpoints again.
	visit visit

	// early is the last Credit for an unknown call. A generator's first Credit comes just before
	// its Execute.
	early credit

	host    *session        // the actor's job; nil while the proxy is not attached to it
	defined map[uint32]bool // classes that the host knows
	// halted says that the host's last Limits forbid further calls.
	halted bool
	// unreached is when the present series of failures to attach began, or zero. While retry is not nil, the
	// next try waits for it.
	unreached time.Time
	retry     <-chan time.Time
	// refused is why the constructor could not attach, at refusedAt. Calls that come right after it fail with that,
	// so that they do not wait twice.
	refused   error
	refusedAt time.Time
	// mustMove says that the proxy's peer stops and lets it attach no more. The proxy then ends as if it had
	// crashed, so that its calls go to an incarnation at another peer.
	mustMove bool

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
	task model.TaskID
	n    uint32
}

// call is one call of the actor.
type call struct {
	ipc.Execute
	options *model.Options
	// number is the call's place in the order of arrival, and arrived is the time of that.
	number  uint64
	arrived time.Time
	// stopped says that home has cancelled the call. The host is told once it has the call.
	stopped bool
	// mayHaveRun says that the host may have got the call before, on another connection.
	mayHaveRun bool
	// awaitsLog says that home was asked to tell when the call's end is in its log: see awaitLogged.
	awaitsLog bool
	// isSettled says that home has told so. The host may have forgotten the call since.
	isSettled bool
	// allocating is true from an Alloc at home for a result until its answer.
	allocating bool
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
		calls: map[model.TaskID]*call{}, sent: map[model.TaskID]*call{},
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
		err = p.fromHome(ctx, f)
	case <-p.retry:
		p.retry = nil
		p.reachHost(ctx)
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
	if err == nil && p.mustMove {
		return errOver
	}
	return err
}

// fromHome handles one frame from the caller's job. It returns errOver if the proxy is to end.
func (p *proxy) fromHome(ctx context.Context, f frame) error {
	switch f.kind {
	case ipc.TypeClass:
		class := &ipc.Class{}
		id, err := ipc.ParseNumbered(f.payload, class)
		if method := class.Options.Method; method != nil {
			method.Caller = 0 // For the host, the proxy is the one caller, however often its driver has attached.
		}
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
			p.execute(ctx, &x)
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
	case ipc.TypeLogged:
		ids, err := ipc.ParseIDs(f.payload)
		p.logged(ids)
		return err
	case ipc.TypeRefused, ipc.TypeShutdown:
		return errOver
	}
	return nil
}

// readyAtHome reports whether a copier has taken a Ready.
func (p *proxy) readyAtHome(id model.ObjectID, v *value) bool {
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
func (p *proxy) execute(ctx context.Context, x *ipc.Execute) {
	p.arrivals++
	c := &call{Execute: *x, options: &p.classes[x.Class].Options, number: p.arrivals, arrived: time.Now()}
	c.mayHaveRun = x.Attempt > 0 && p.visit.phase != visitNone && c.repeatable()
	switch o := c.options; {
	case o.Actor != nil && o.Actor.IsProxy():
		p.construct(ctx, c)
	case o.Method == nil:
		p.fail(c, failed(model.Fail(model.CodeRefused, "the variable %s is for the peer's own use", WorkerMark)))
	case c.mayHaveRun && p.visit.phase == visitExpired && o.MaxRetries == 0:
		p.fail(c, failed(unavailable(p.actor, errExpired)))
	default:
		if p.early.task == x.Task {
			c.credit = p.early.n
		}
		p.calls[x.Task], p.queue = c, append(p.queue, c)
	}
}

// construct begins an incarnation. The first one attaches to the host before it takes calls, so that home has the
// checkpoint that names the visitor by then. Later ones hurry, since calls wait only briefly for a restart.
func (p *proxy) construct(ctx context.Context, c *call) {
	p.creation, p.actor = ipc.Mark{Task: c.Task, Award: c.Award}, *c.options.Actor.ProxyOf
	for i := range c.Values {
		if c.Values[i].ID.Index() == model.CheckpointIndex {
			p.visit.restore(c.Values[i].Value.Bytes)
		}
	}
	if c.Attempt == 0 {
		p.refused, p.refusedAt = p.attach(ctx), time.Now()
	}
	p.yield(0, nil)
	if p.visit.isOpen() { // Its visitor would expire while it is idle.
		p.reachHost(ctx)
	}
}

// yield sends an item of the constructor: a checkpoint, or with index 0 the news that the proxy takes calls.
func (p *proxy) yield(index uint32, value []byte) {
	out := ipc.Outcome{Index: index, Value: ipc.Value{Kind: ipc.ValueInline, Bytes: value}}
	item := ipc.Yield{Task: p.creation.Task, Award: p.creation.Award, Outcome: out}
	p.home.send(func(b []byte) []byte { return ipc.AppendYield(b, &item) })
}

// stop cancels a call, or ends the proxy.
func (p *proxy) stop(task model.TaskID) error {
	if task == p.creation.Task {
		end := ipc.Result{Task: task, Award: p.creation.Award, Status: ipc.StatusOK}
		p.home.send(func(b []byte) []byte { return ipc.AppendResult(b, &end) })
		return errOver
	}
	switch c := p.calls[task]; {
	case c == nil || c.stopped:
	case !c.atHost.IsZero():
		c.stopped = true
		p.cancelAtHost(c)
	case c.mayHaveRun:
		c.stopped = true
	default:
		p.end(c, ipc.StatusNotStarted, nil)
	}
	return nil
}

func (p *proxy) cancelAtHost(c *call) {
	cancel := ipc.CancelRequest{Task: c.atHost, Recursive: true}
	p.host.send(func(b []byte) []byte { return ipc.AppendCancel(b, cancel) })
}
