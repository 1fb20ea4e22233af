package place

import (
	"slices"
	"time"

	"github.com/raygo/raygo/sched/internal/ready"
	"github.com/raygo/raygo/sched/msg"
)

// leaseTrust is how long a lease is counted on: less than its executor keeps it.
const leaseTrust = msg.LeaseIdle * 8 / 10

// seat is what an owner has at one executor for one class: a call, slots and tasks.
type seat struct {
	peer  *peer
	class *Class

	// The last call. It stands, and the peer is full, while wanting is above 0 and until stands.
	wanting int // slots that it still asks for
	stands  time.Time
	brief   bool
	claimed bool // it said that the class is overdue

	bid     msg.Bid   // the last one
	offered int       // slots that bids have promised, and that no task was sent for
	lease   int       // slots that tasks have left behind
	until   time.Time // lease is not counted on afterwards
	open    bool      // it is in class.open

	inflight int            // tasks that were sent there and have not left
	running  int            // of those, the ones that are taken to have a slot; the rest were sent ahead
	batch    []msg.Assigned // of those, the ones that go out at the end of the step
	recalled bool           // a RecallTasks has not been answered
	stalled  bool           // the last task came back unstarted, so none is sent ahead until one ends

	sent   uint64    // tasks in all, to compare with Stand.Seen
	placed int       // the same for SPREAD, except that a late comer begins level with the others
	used   time.Time // when the last one was sent
}

// free is the number of tasks that could start there at once.
func (s *seat) free(now time.Time) int {
	if !s.peer.takesTasks() || s.class.avoids(s.peer) {
		return 0
	}
	n := s.offered
	if now.Before(s.until) {
		n += s.lease
	}
	return n
}

// seatAt is the class's seat at a peer.
func (cl *Class) seatAt(p *peer) *seat {
	s := cl.seats[p]
	if s == nil {
		s = &seat{peer: p, class: cl}
		if len(cl.seats) > 0 { // a late comer is not owed what others had
			s.placed = cl.here.placed
			for _, o := range cl.seats {
				s.placed = min(s.placed, o.placed)
			}
		}
		if cl.seats == nil {
			cl.seats = map[*peer]*seat{}
		}
		cl.seats[p] = s
	}
	return s
}

// leaveSeat forgets a class's seat at a peer that is gone.
func (cl *Class) leaveSeat(p *peer) {
	s := cl.seats[p]
	if s == nil {
		return
	}
	delete(cl.seats, p)
	cl.away -= s.inflight
	cl.open = slices.DeleteFunc(cl.open, func(o *seat) bool { return o == s })
	if cl.asking != nil && cl.asking.from[p] {
		delete(cl.asking.from, p)
		cl.asking.asked--
		cl.roundMayEnd()
	}
}

// Stand takes what an executor says of how the class stands there.
func (cl *Class) Stand(id string, st msg.Stand) {
	s := cl.seats[cl.pl.peers[id]]
	if s == nil || st.Slots < 0 || st.Running < 0 {
		return
	}
	s.recalled = false
	onTheWay := int(s.sent - min(st.Seen, s.sent))
	s.lease = max(0, st.Slots-onTheWay)
	s.running = st.Running + min(onTheWay, st.Slots)
	s.until = cl.pl.step.Now.Add(leaseTrust)
	if s.lease > 0 {
		s.listOpen()
	}
}

// assign sends a task to the peer of a seat, at the end of the step.
func (s *seat) assign(t *ready.Ticket) {
	cl, pl := s.class, s.class.pl
	switch {
	case pl.step.Now.Before(s.until) && s.lease > 0:
		s.lease--
		s.running++
	case s.offered > 0:
		s.offered--
		s.running++
	}
	cl.away++
	s.sent++
	s.used = pl.step.Now
	s.inflight++
	s.placed++
	pl.introduce(s.peer.id, cl.id)
	if len(s.batch) == 0 {
		pl.assigning = append(pl.assigning, s)
	}
	s.batch = append(s.batch, msg.Assigned{})
	cl.award(t, s.peer.id, &s.batch[len(s.batch)-1])
}

// flushSeats sends the assignments of a step, and gives back what was offered
// and is of no use.
func (pl *Placer) flushSeats() {
	for _, s := range pl.assigning {
		if len(s.batch) > 0 && !s.class.closed {
			more := s.class.Len() > 0
			if !more {
				s.wanting = 0
			}
			pl.send(s.peer, &msg.Assign{Class: s.class.id, Tasks: s.batch, More: more})
		}
		s.batch = nil
	}
	clear(pl.assigning)
	pl.assigning = pl.assigning[:0]
	for _, cl := range pl.openSeats {
		if cl.closed || cl.asking != nil {
			continue
		}
		idle := !cl.entry.Active()
		if idle {
			cl.callOff()
		}
		far := cl.near().limit
		cl.open = slices.DeleteFunc(cl.open, func(s *seat) bool {
			spare := idle || s.free(pl.step.Now) > cl.Len() && !cl.patient()
			if s.offered > 0 && (spare || s.peer.rtt > far) {
				s.offered, s.wanting = 0, 0
				pl.send(s.peer, &msg.Free{Class: cl.id})
			}
			s.open = s.offered+s.lease > 0
			return !s.open
		})
	}
	clear(pl.openSeats)
	pl.openSeats = pl.openSeats[:0]
}

// callOff ends the calls of a class that has no use for offers. In a small cluster with nothing else
// to place, they are left to run out: that saves messages, and delays nobody.
func (cl *Class) callOff() {
	pl := cl.pl
	if !cl.calling {
		return
	}
	cl.calling = false
	inTheWay := len(pl.peers) >= askAll || pl.ranking.Len() > 0
	for _, p := range cl.feasible() {
		s := cl.seats[p]
		if s == nil || s.wanting <= 0 || s.offered > 0 || !inTheWay && !s.claimed {
			continue
		}
		s.wanting = 0
		if pl.step.Now.Before(s.stands) && !s.brief {
			pl.send(p, &msg.Free{Class: cl.id})
		}
	}
}
