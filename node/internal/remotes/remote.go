package remotes

import (
	"errors"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/network/link"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/node/internal/loop"
)

// Remote is a linked peer.
type Remote struct {
	Client bool        // it has jobs, and runs no tasks
	Reader wire.Reader // the link's goroutine owns it

	table *Table
	id    string

	// offer is what the peer last said that it offers.
	offer  msg.PeerUp
	outbox loop.Outbox
	// dropping says that the link is being dropped, as after its queue has overflowed. Nothing more is sent.
	dropping bool
	// logs has the output of tasks that waits to be sent in one batch.
	logs []jobLog
	// logged is roughly the size of logs in bytes.
	logged int
	// unshown counts, for each job, the lines that were dropped and that the peer was not told of.
	unshown map[model.JobID]int
	// held has the answers to the peer's processes that wait while its link is backed up.
	held  []msg.Message
	paced []pacedItem // what waits for room on the link; later messages queue behind it
}

// Send sends a message to another core. If the queue is full the link is dropped, so both cores
// know that messages were lost. The loop is held.
func (t *Table) Send(e *msg.Send) {
	r := t.linked[e.To]
	if r == nil || r.dropping {
		return // the core is about to learn that the link is down
	}
	if _, leaving := e.Msg.(*msg.Leaving); leaving && t.Mesh.IsIdle(r.id) {
		return // this peer's advert says the same, without a dial
	}
	if _, isResult := e.Msg.(*msg.DirectAnswers); isResult {
		t.flushAllLogs()
	}
	if !r.hold(e.Msg) {
		r.sendNow(e.Msg)
	}
}

// sendNow encodes a message and queues its frames, after any output that waits. The loop is held.
func (r *Remote) sendNow(m msg.Message) {
	if len(r.logs) > 0 {
		r.flushLogs()
	}
	if assign, ok := m.(*msg.Assign); ok && wire.SizeOfAssign(assign) > heavyAssign {
		r.paceAssign(assign)
		r.sendPaced()
		r.table.Loop.CatchUpIn(loop.CatchUpPeriod)
		return
	}
	r.encode(m, func(frame []byte) error {
		if len(r.paced) > 0 || comesInBursts(m) && r.table.Behind(r.id) {
			return r.pace(frame)
		}
		return r.sendFrame(frame)
	})
}

// encode passes the frames of a message to queue, and deals with what cannot be sent. The loop is held.
func (r *Remote) encode(m msg.Message, queue func(frame []byte) error) {
	err := wire.Encode(m, queue)
	switch large, ok := errors.AsType[*wire.TooLargeError](err); {
	case ok:
		for _, part := range large.Unsent {
			r.tooLarge(part, err)
		}
	case err != nil:
		r.sendFailed(err)
		return
	}
	r.table.Loop.FlushLink(&r.outbox)
}

// sendFailed ends a link that has lost a message. If it has ended already, a drop could hit the next link. The loop is
// held.
func (r *Remote) sendFailed(err error) {
	if errors.Is(err, link.ErrDown) {
		r.dropping = true
		return
	}
	r.table.Logger.Warn("a message to a peer was not sent: its link is dropped", "peer", r.id, "err", err)
	r.drop("messages to it were not sent: " + err.Error())
}

// drop ends the link, and sends nothing more on it. The loop is held.
func (r *Remote) drop(reason string) {
	r.dropping = true
	r.table.Mesh.Drop(r.id, reason)
}

// Send sends a frame that is not the core's, in order with the core's messages. The loop is held.
func (r *Remote) Send(k wire.Kind, body any) error {
	frame, err := wire.Frame(k, body)
	if err != nil {
		return err
	}
	r.table.Loop.FlushLink(&r.outbox)
	if len(r.paced) > 0 {
		return r.pace(frame)
	}
	return r.sendFrame(frame)
}

func (r *Remote) sendFrame(frame []byte) error {
	return r.table.Mesh.Links.Send(r.id, link.Task, frame)
}

// tooLarge handles a message that exceeds the frame limit. It fails the tasks in it if it can, and
// drops the link otherwise. The loop is held.
func (r *Remote) tooLarge(m msg.Message, err error) {
	t := r.table
	f := model.Fail(model.CodeRefused, "its values are too large for one message between peers: %v", err)
	switch m := m.(type) {
	case *msg.Assign:
		d := &msg.Done{}
		for i := range m.Tasks {
			d.Results = append(d.Results,
				msg.TaskResult{Task: m.Tasks[i].Task, Award: m.Tasks[i].Award, Status: model.StatusDied, Failure: f})
		}
		t.Loop.Later(&msg.Received{From: r.id, Msg: d})
	case *msg.Done:
		short := &msg.Done{Stands: m.Stands}
		for i := range m.Results {
			short.Results = append(short.Results, msg.TaskResult{
				Task: m.Results[i].Task, Award: m.Results[i].Award, Status: model.StatusDied, Failure: f,
			})
		}
		t.Send(&msg.Send{To: r.id, Msg: short})
	case *msg.Bring: // The owner stops waiting, and the executor fetches the arguments with their task.
	default:
		t.Logger.Error("a message is too large to be sent", "peer", r.id, "err", err)
		r.drop(err.Error())
	}
}

// Do steps a link's events, unless the link has ended meanwhile. It takes a turn.
func (r *Remote) Do(evs []msg.Event) {
	r.table.Loop.Turn(func() {
		if r.table.linked[r.id] == r {
			r.table.Loop.StepAll(evs)
		}
	})
}
