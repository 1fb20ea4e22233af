package node

import (
	"errors"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/link"
	"github.com/raygo/raygo/node/wire"
	"github.com/raygo/raygo/sched/msg"
)

// remote is a linked peer. The loop guards all fields except reader, which the link's goroutine
// owns.
type remote struct {
	n       *Node
	id      string
	client  bool // it has jobs, and runs no tasks
	reader  wire.Reader
	full    bool // its queue overflowed: the link is being dropped, and nothing more is sent
	dirty   bool // it has unflushed frames
	logs    []jobLog
	logged  int                 // bytes of logs
	unshown map[raygo.JobID]int // lines that were dropped, of which it was not told
	held    []msg.Message       // answers to its processes, while it does not keep up
}

// sendTo sends a message to another core. If the queue is full the link is dropped, so both cores
// know that messages were lost. The loop is held.
func (n *Node) sendTo(e *msg.Send) {
	r := n.remotes[e.To]
	if r == nil || r.full {
		return // the core is about to learn that the link is down
	}
	if !r.hold(e.Msg) {
		r.say(e.Msg)
	}
}

// say sends one message. The loop is held.
func (r *remote) say(m msg.Message) {
	if len(r.logs) > 0 {
		r.flushLogs()
	}
	err := wire.Encode(m, func(frame []byte) error { return r.n.mesh.Links.Send(r.id, link.Task, frame) })
	switch large, ok := errors.AsType[*wire.TooLargeError](err); {
	case ok:
		for _, part := range large.Unsent {
			r.tooLarge(part, err)
		}
	case err != nil:
		r.n.log.Warn("a message to a peer was not sent: its link is dropped", "peer", r.id, "err", err)
		r.drop("messages to it were not sent: " + err.Error())
		return
	}
	r.touch()
}

// drop ends the link, and sends nothing more on it. The loop is held.
func (r *remote) drop(reason string) {
	r.full = true
	r.n.mesh.Drop(r.id, reason)
}

// send sends a frame that is not the core's, in order with the core's messages. The loop is held.
func (r *remote) send(k wire.Kind, body any) error {
	frame, err := wire.Frame(k, body)
	if err != nil {
		return err
	}
	r.touch()
	return r.n.mesh.Links.Send(r.id, link.Task, frame)
}

// touch marks the link to be flushed at the end of the turn.
func (r *remote) touch() {
	if !r.dirty {
		r.dirty = true
		r.n.dirtyRemotes = append(r.n.dirtyRemotes, r)
	}
}

// tooLarge handles a message that exceeds the frame limit. It fails the tasks in it if it can, and
// drops the link otherwise. The loop is held.
func (r *remote) tooLarge(m msg.Message, err error) {
	n := r.n
	f := raygo.Fail(raygo.CodeRefused, "its values are too large to travel between peers in one piece: %v", err)
	switch m := m.(type) {
	case *msg.Assign:
		d := &msg.Done{}
		for i := range m.Tasks {
			d.Results = append(d.Results,
				msg.TaskResult{Task: m.Tasks[i].Task, Award: m.Tasks[i].Award, Status: raygo.StatusDied, Failure: f})
		}
		n.later(&msg.Received{From: r.id, Msg: d})
	case *msg.Done:
		short := &msg.Done{Stands: m.Stands}
		for i := range m.Results {
			short.Results = append(short.Results, msg.TaskResult{
				Task: m.Results[i].Task, Award: m.Results[i].Award, Status: raygo.StatusDied, Failure: f,
			})
		}
		n.sendTo(&msg.Send{To: r.id, Msg: short})
	default:
		n.log.Error("a message is too large to be sent", "peer", r.id, "err", err)
		r.drop(err.Error())
	}
}

// do steps a link's events, unless the link has ended meanwhile.
func (r *remote) do(evs []msg.Event) {
	r.n.turn(func() {
		if r.n.remotes[r.id] == r {
			r.n.step(evs...)
		}
	})
}
