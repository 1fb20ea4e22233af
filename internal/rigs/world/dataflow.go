package world

import (
	"fmt"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Dataflow describes a world for measuring placement: one job, whose tasks pass large values over links
// of limited bandwidth. The owner is told neither run times, sizes nor rates.
type Dataflow struct {
	Seed uint64

	// Peers are the machines. The driver is at the first.
	Peers []Machine

	// Bandwidth is what each peer can send, and receive, in bytes a second.
	Bandwidth float64

	// Program is run in stages: see Task.Stage. Its stage 0 only sets up, and is not measured.
	Program *Program
}

// Flowed is the result of a Dataflow.
type Flowed struct {
	// Makespan is the time from the first measured submission until the driver has all results. Done has
	// that time for each task.
	Makespan time.Duration
	Done     []time.Duration

	// Ran has the index of the peer that ran each task.
	Ran []int

	// Moved is the bytes of all transfers that began, and PeakStored the most that the stores held together.
	Moved, PeakStored uint64

	// Steps counts the events that all cores handled.
	Steps int
}

// Hosts makes machines with so many CPUs each.
func Hosts(cpus ...int) (peers []Machine) {
	for _, n := range cpus {
		peers = append(peers, Machine{Resources: msg.Resources{CPU: model.Unit * model.Quantity(n), Memory: 1 << 34}})
	}
	return peers
}

// Measure runs the program.
func (d *Dataflow) Measure() (*Flowed, error) {
	w := New(Config{
		Seed: d.Seed, Peers: d.Peers, CheckEvery: 500, Share: true, Sparse: true,
		Net: Net{
			Latency: 300 * time.Microsecond, Jitter: 400 * time.Microsecond, Bandwidth: d.Bandwidth, Switched: true,
		},
	})
	w.invariants.off = true
	f := &Flowed{Ran: make([]int, len(d.Program.Tasks))}
	w.invariants.waits = func(r *run) {
		f.Ran[r.i] = r.k.p.index
		f.PeakStored = max(f.PeakStored, w.storedBytes())
	}
	j := w.Start(0, warmUp, d.Program)
	if err := w.Run(time.Hour, func() bool { return j.stage > 0 }); err != nil {
		return nil, err
	}
	began, before := w.now, w.switched
	if err := w.Run(time.Hour, w.over); err != nil {
		return nil, err
	}
	if !w.over() {
		return nil, fmt.Errorf("after %s of virtual time there is work left: %s", w.now, w.left())
	}
	for i := range j.nodes {
		f.Done = append(f.Done, j.nodes[i].doneAt-began)
		f.Makespan = max(f.Makespan, f.Done[i])
	}
	f.Moved, f.Steps = w.switched-before, w.Stats.Steps
	return f, nil
}

func (w *World) storedBytes() (sum uint64) {
	for _, p := range w.peers {
		for _, o := range p.store {
			sum += o.size
		}
	}
	return sum
}

// switchedPiece is the bytes after which a transfer's share of the bandwidth is computed again.
const switchedPiece = 128 << 10

// sendSwitched moves an object from h to p, and then calls done. The transfers of a peer share its
// bandwidth, in each direction. Those of one object count once at the sender, since their receivers
// pass it on to each other.
func (h *Peer) sendSwitched(p *Peer, id model.ObjectID, size uint64, done func()) {
	h.w.switched += size
	h.sending[id]++
	p.receiving++
	var next func()
	next = func() {
		if piece := min(size, switchedPiece); piece > 0 {
			size -= piece
			rate := h.w.cfg.Net.Bandwidth / float64(max(len(h.sending), p.receiving))
			h.w.after(time.Duration(float64(piece)/rate*float64(time.Second)), next)
			return
		}
		p.receiving--
		h.sending[id]--
		if h.sending[id] == 0 {
			delete(h.sending, id)
		}
		p.at(0, done)
	}
	next()
}
