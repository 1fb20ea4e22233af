package node

import (
	"context"
	"fmt"
	"os"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

// Bounds on attached programs.
const (
	helloTimeout = 10 * time.Second
	maxConns     = 4096
)

func (n *Node) newProc(c *ipc.Conn) *proc {
	return &proc{
		n: n, conn: c, listing: make(chan struct{}, 1), classes: map[uint32]msg.ClassID{},
		sent: map[msg.ClassID]bool{}, pins: map[raygo.ObjectID]int{}, allocs: map[raygo.ObjectID]room{},
		waiting: map[raygo.ObjectID]context.CancelFunc{},
	}
}

// greet reads the Hello.
func (p *proc) greet() (uint16, error) {
	_ = p.conn.SetReadDeadline(time.Now().Add(helloTimeout))
	defer func() { _ = p.conn.SetReadDeadline(time.Time{}) }()
	t, b, err := p.conn.Read()
	if err != nil {
		return 0, fmt.Errorf("read hello: %w", err)
	}
	if t != ipc.TypeHello {
		return 0, fmt.Errorf("%w: the first frame is of type %d, not hello", ipc.ErrFrame, t)
	}
	var version uint16
	p.hello, version, err = ipc.ParseHello(b)
	p.role = p.hello.Role
	return version, err
}

// admit checks who has connected, and welcomes a driver or a command.
func (p *proc) admit(version uint16) error {
	n := p.n
	pid, uid, err := p.conn.PeerCred()
	if err != nil {
		return err
	}
	if uid != os.Getuid() && os.Getuid() != 0 && uid != 0 {
		return raygo.Fail(raygo.CodeRefused, "the peer serves user %d, this program runs as user %d", os.Getuid(), uid)
	}
	p.pid = pid
	w := &ipc.Welcome{
		Version: version, Peer: n.id, Socket: n.cfg.Socket, InlineLimit: raygo.InlineLimit, FirstSeq: 1, Reads: n.reads,
	}
	n.sampled(w)
	switch p.role {
	case ipc.RoleCommand:
		n.turn(func() { err = p.enter(w, nil) })
		return err
	case ipc.RoleDriver:
		if n.reads {
			return raygo.Fail(raygo.CodeRefused, "this machine has the role read: it may look, and run nothing; "+
				"'raygo cluster invite --role client' beside a peer with the cluster's key makes an invite for "+
				"programs")
		}
		j, err := p.findJob()
		if err != nil {
			return err
		}
		w.Job, w.ArenaSize, w.ViewBudget = j.id, j.arenaSize, uint64(n.store.Usage().Limit)/4
		w.Detached = p.hello.Detached || p.hello.Attach != "" // only a detached job can be attached to
		n.turn(func() { err = p.enter(w, j) })
		return err
	}
	return raygo.Fail(raygo.CodeRefused, "a process of role %q may not connect here", p.role)
}

// enter registers the process and welcomes it. The loop is held.
func (p *proc) enter(w *ipc.Welcome, j *job) error {
	n := p.n
	f := p.barred(j)
	if f == nil && p.hello.Attach != "" && n.jobs[j.id] != j {
		f = raygo.Fail(raygo.CodeJobEnded, "job %s has just ended", j.id)
	}
	if f != nil {
		if j != nil && n.jobs[j.id] == nil && p.hello.Attach == "" {
			j.discard()
		}
		return f
	}
	p.job = j
	p.register()
	w.Proc = p.id
	if j != nil {
		fresh := n.jobs[j.id] == nil
		n.jobs[j.id] = j
		j.drivers = append(j.drivers, p)
		if fresh {
			n.book.Belongs(j.id, j.identity)
			n.book.JobChanged(j.id, j.row(&sched.JobView{}))
			n.step(&msg.JobStarted{
				Job: j.id, Driver: p.id, Detached: j.detached, Expire: max(p.hello.Expire, 0), Info: j.info(),
				Platforms: j.platforms,
			})
		} else {
			n.step(&msg.JobAttached{Job: j.id, Driver: p.id})
			j.tellReads()
		}
	}
	// Nothing may be written before the Welcome: it is sent under the loop.
	var arena *os.File
	if j != nil {
		arena = j.arena
	}
	err := p.conn.SendWelcome(w, arena)
	if err != nil {
		p.forget()
		n.step(&msg.ProcGone{Proc: p.id})
	}
	return err
}

// register gives the process its ID. The loop is held.
func (p *proc) register() {
	n := p.n
	n.nextProc++
	p.id = raygo.ProcID(uint64(n.tag)<<32 | uint64(n.nextProc))
	n.procs[p.id] = p
}

// barred says why no process may enter now. The loop is held.
func (p *proc) barred(j *job) *raygo.Failure {
	if p.n.stopped || p.n.draining && j != nil {
		return raygo.Fail(raygo.CodePeerDied, "the peer is stopping")
	}
	if len(p.n.procs) >= maxConns {
		return raygo.Fail(raygo.CodeQueueFull, "%d programs are attached to this peer, its limit", maxConns)
	}
	return nil
}

// sampled tells a process in its Welcome whether its calls should carry a trace context.
func (n *Node) sampled(w *ipc.Welcome) {
	if n.spans != nil {
		w.Spans, w.Sampled = true, n.spans.Sampled()
	}
}
