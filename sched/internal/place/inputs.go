package place

import (
	"slices"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/ready"
)

// inputs are the stored arguments of a task.
type inputs []msg.Source

// inputs returns the stored arguments of a task. The answer is cached, so the owner is asked once
// for all the estimates of a turn. It is valid until inputs is called for another task.
func (cl *Class) inputs(t *ready.Ticket) inputs {
	if !t.Reads {
		return nil
	}
	pl := cl.pl
	if pl.inputsOf != t {
		pl.inputsOf, pl.inputs = t, cl.owner.Inputs(t, pl.inputs[:0])
	}
	return pl.inputs
}

// size is the bytes of all of them.
func (in inputs) size() (n uint64) {
	for i := range in {
		n += in[i].Size
	}
	return n
}

// heldBy are the bytes that a peer has, and missingAt those that it lacks.
func (in inputs) heldBy(p *peer) uint64    { return in.bytes(p, true) }
func (in inputs) missingAt(p *peer) uint64 { return in.bytes(p, false) }

func (in inputs) bytes(p *peer, held bool) (n uint64) {
	for i := range in {
		if slices.Contains(in[i].Holders, p.id) == held {
			n += in[i].Size
		}
	}
	return n
}
