package place

import (
	"slices"
	"time"

	"github.com/raygo/raygo/sched/internal/ready"
	"github.com/raygo/raygo/sched/msg"
)

// leaseTrust is how long a lease is counted on: less than its executor keeps it.
const leaseTrust = msg.LeaseIdle * 8 / 10

// seat is what an owner has at one executor for one class.
type seat struct {
	peer     *peer
	class    *Class
	bid      msg.Bid   // the last one
	offered  int       // slots reserved by bids, unused
	lease    int       // slots kept from tasks that ended
	until    time.Time // lease is counted on
	stands   time.Time // a call stands there until
	brief    bool
	wanting  int // slots that it still asks for: the peer is full while it does
	running  int
	sent     uint64 // tasks assigned, in all
	used     time.Time
	inflight int
	placed   int // tasks assigned since the class last had none waiting
	recalled bool
	batch    []msg.Assigned
	open     bool // in class.open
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
	if cl.queue.Head() == t {
		cl.queue.Pop()
	} else {
		cl.queue.Remove(t) // a far peer may have the last one
	}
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
	cl.owner.Award(t, s.peer.id, &s.batch[len(s.batch)-1])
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
		if cl.Len() == 0 {
			cl.callOff()
		}
		far := cl.near().limit
		cl.open = slices.DeleteFunc(cl.open, func(s *seat) bool {
			spare := cl.Len() == 0 || s.free(pl.step.Now) > cl.Len() && !cl.patient()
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

// callOff ends the calls of a class that stand at peers, when nothing waits any
// more: it is one message now or two later.
func (cl *Class) callOff() {
	pl := cl.pl
	if len(pl.peers) < askAll {
		return
	}
	for _, p := range cl.peers {
		s := cl.seats[p]
		if s == nil || s.wanting <= 0 || s.offered > 0 {
			continue
		}
		if s.wanting = 0; pl.step.Now.Before(s.stands) && !s.brief {
			pl.send(p, &msg.Free{Class: cl.id})
		}
	}
}
