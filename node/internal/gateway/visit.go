package gateway

import (
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"math/rand/v2"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// A proxy stands between two jobs: home is the caller's, and the host is the actor's. The host takes each connection
// for a new process, and forgets a process's calls when it goes. For an actor with checkpoints that will not do, since
// a call that was interrupted must be sent again without running twice.
//
// So the proxy begins a visit. The host then keeps its calls under one process ID, the visitor, which outlasts the
// proxy's connections and incarnations. dedup.go uses that to send calls again, and ipc.ProxyAttach has the frames.

const (
	// hostWait is how long calls wait for the job of an actor that has checkpoints and outlives its program.
	// That job waits twice as long for the proxy.
	hostWait = 5 * time.Minute
	// hostRetry is the pause between two tries to attach to it.
	hostRetry = time.Second
)

// visitPhase says whether the host remembers the proxy's calls. It only moves forward.
type visitPhase uint8

const (
	// visitNone is the phase of a proxy whose actor has no checkpoints, or that has not reached the host yet. A visit
	// can begin only before the first call is submitted, because the host must know all calls that home may send again.
	visitNone visitPhase = iota
	// visitOpen says that the host remembers the calls.
	visitOpen
	// visitExpired says that the host has given the visitor up. No call can be sent again since then.
	visitExpired
)

// visit is what a proxy knows of its visit to the host. All fields are zero in the phase visitNone.
type visit struct {
	phase visitPhase
	// visitor is the process ID under which the host remembers the calls. It never changes.
	visitor model.ProcID
	// outlivesProgram says that the actor is a detached one, and so is worth waiting for.
	outlivesProgram bool
	// unneeded has the results that the host may forget, while there is no connection on which to tell it. If the news
	// is lost with a connection or an incarnation, they stay until the visit ends. That concerns at most the calls that
	// were under way.
	unneeded []model.ObjectID
}

// openVisit returns the visit that the host has begun with this answer.
func openVisit(visitor model.ProcID, answer model.VisitState) visit {
	return visit{phase: visitOpen, visitor: visitor, outlivesProgram: answer == model.VisitLasting}
}

func (v *visit) isOpen() bool { return v.phase == visitOpen }

// checkpointLen is the length of a proxy's checkpoint: one byte of model.VisitState, and the visitor in big endian.
const checkpointLen = 1 + 8

// checkpoint encodes what the proxy's next incarnation needs. Once home has it, home sends interrupted calls again.
func (v *visit) checkpoint() []byte {
	answer := model.VisitOpen
	if v.outlivesProgram {
		answer = model.VisitLasting
	}
	return binary.BigEndian.AppendUint64([]byte{byte(answer)}, uint64(v.visitor))
}

// restore reads what checkpoint has written. The next greeting finds out whether the visit has expired meanwhile.
func (v *visit) restore(b []byte) {
	if len(b) == checkpointLen {
		*v = openVisit(model.ProcID(binary.BigEndian.Uint64(b[1:])), model.VisitState(b[0]))
	}
}

var (
	errSuperseded = errors.New("a later incarnation of the proxy has taken over")
	errExpired    = errors.New("it has been unreachable for so long that it has forgotten the call")
	// errNoVisitor says that the host has no such visitor, or will not make one.
	errNoVisitor = errors.New("the actor's job does not remember these calls")
)

// greet begins or resumes the visit on a new connection to the host, if there can be one.
func (p *proxy) greet(ctx context.Context, host *session) error {
	switch {
	case p.visit.isOpen():
		return p.resumeVisit(ctx, host)
	case p.visit.phase == visitNone && !p.hasSubmitted:
		return p.beginVisit(ctx, host)
	}
	return nil
}

// beginVisit asks the host for a visitor. Without one, the proxy goes on and sends no call twice.
func (p *proxy) beginVisit(ctx context.Context, host *session) error {
	visitor := model.ProcID(rand.Uint64() | 1) // never 0, which is no process
	answer, err := p.attachAs(ctx, host, visitor)
	if errors.Is(err, errNoVisitor) {
		return nil
	}
	if err != nil {
		return err
	}
	p.visit = openVisit(visitor, answer)
	p.yield(model.CheckpointIndex, p.visit.checkpoint())
	return nil
}

// resumeVisit tells the host for which visitor the connection stands.
func (p *proxy) resumeVisit(ctx context.Context, host *session) error {
	_, err := p.attachAs(ctx, host, p.visit.visitor)
	if errors.Is(err, errNoVisitor) {
		p.expire()
		return nil
	}
	if err != nil {
		return err
	}
	p.letGo(host)
	return nil
}

// attachAs names the visitor to the host, and returns its answer.
func (p *proxy) attachAs(ctx context.Context, host *session, visitor model.ProcID) (model.VisitState, error) {
	hello := ipc.ProxyAttach{
		Visitor: visitor, Actor: p.actor, Award: p.creation.Award, Begins: p.visit.phase == visitNone,
	}
	host.send(func(b []byte) []byte { return ipc.AppendBody(b, ipc.TypeVisit, &hello) })
	host.want(ipc.WantValue, model.Receipt(host.welcome.Job, host.welcome.Proc))
	receipt, err := host.await(ctx)
	switch {
	case err != nil:
		return 0, err
	case receipt.Kind != ipc.ValueInline || len(receipt.Bytes) != 1:
		return 0, errNoVisitor
	case model.VisitState(receipt.Bytes[0]) == model.VisitSuperseded:
		return 0, errSuperseded
	}
	return model.VisitState(receipt.Bytes[0]), nil
}

// letGo tells the host which results it may forget.
func (p *proxy) letGo(host *session) {
	host.sendIDs(ipc.TypeLetGo, p.visit.unneeded...)
	p.visit.unneeded = p.visit.unneeded[:0]
}

// expire ends the visit, and fails the calls that may have run: the host cannot say any more whether they have. An old
// call may have run through a later incarnation, if this one's machine was frozen.
func (p *proxy) expire() {
	p.visit.phase, p.visit.unneeded = visitExpired, nil
	unknown := maps.Clone(p.calls)
	maps.DeleteFunc(unknown, func(_ model.TaskID, c *call) bool {
		return c.atHost.IsZero() && !c.mayHaveRun && time.Since(c.arrived) < hostWait
	})
	p.failAll(unknown, unavailable(p.actor, errExpired))
}

// waitsForHost reports whether calls should wait for another try after this failure to attach.
func (p *proxy) waitsForHost(err error) bool {
	isFinal := errors.Is(err, errSuperseded) || outOfReach(p.actor, err).Code != model.CodeActorUnavailable
	return p.mayOutliveProgram(err) && !isFinal && time.Since(p.unreached) < hostWait
}

// mayOutliveProgram reports whether the actor may be a detached one with checkpoints. Only the host can say so. Until
// it has been reached, it is enough that it has a log, which err may tell.
func (p *proxy) mayOutliveProgram(err error) bool {
	if p.visit.phase != visitNone || p.hasSubmitted {
		return p.visit.isOpen() && p.visit.outlivesProgram
	}
	f, _ := errors.AsType[*model.Failure](err)
	return f != nil && f.Reason == model.ReasonLogWaits
}
