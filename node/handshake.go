package node

import (
	"context"
	"fmt"
	"os"
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/wire"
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
		waiting: map[raygo.ObjectID]context.CancelFunc{}, keeps: map[uint32]bool{},
	}
}

// greet reads the Hello.
func (p *proc) greet() error {
	_ = p.conn.SetReadDeadline(time.Now().Add(helloTimeout))
	defer func() { _ = p.conn.SetReadDeadline(time.Time{}) }()
	t, b, err := p.conn.Read()
	if err != nil {
		return fmt.Errorf("read hello: %w", err)
	}
	return p.parseHello(t, b)
}

func (p *proc) parseHello(t ipc.Type, b []byte) (err error) {
	if t != ipc.TypeHello {
		return fmt.Errorf("%w: the first frame is of type %d, not hello", ipc.ErrFrame, t)
	}
	p.hello, p.version, err = ipc.ParseHello(b)
	return err
}

// admit checks who has connected, and welcomes a driver or a command.
func (p *proc) admit() error {
	n := p.n
	pid, uid, err := p.conn.PeerCred()
	if err != nil {
		return err
	}
	if uid != os.Getuid() && os.Getuid() != 0 && uid != 0 {
		return raygo.Fail(raygo.CodeRefused, "the peer serves user %d, this program runs as user %d", os.Getuid(), uid)
	}
	p.pid = pid
	switch p.hello.Role {
	case ipc.RoleCommand:
		n.turn(func() { err = p.enter(nil) })
		return err
	case ipc.RoleDriver:
		if n.reads {
			return raygo.Fail(raygo.CodeRefused, "this machine has the role read: it may look, and run nothing; "+
				"'raygo cluster invite --role client' beside a peer with the cluster's key makes an invite for "+
				"programs")
		}
		j, err := p.findJob(uid)
		if err != nil {
			return err
		}
		n.turn(func() { err = p.enter(j) })
		return err
	}
	return raygo.Fail(raygo.CodeRefused, "a process of role %q may not connect here", p.hello.Role)
}

// enter registers the process and welcomes it. The loop is held.
func (p *proc) enter(j *job) error {
	n := p.n
	f := p.barred(j)
	if f == nil && p.hello.Attach != "" && (n.jobs[j.id] != j || j.left) {
		f = notKnownYet(j.id, "it has just closed at this peer")
	}
	if f != nil {
		if j != nil && n.jobs[j.id] == nil && p.hello.Attach == "" {
			j.discard()
		}
		return f
	}
	p.job = j
	p.register()
	if j != nil {
		fresh := n.jobs[j.id] == nil
		n.jobs[j.id] = j
		j.drivers = append(j.drivers, p)
		if fresh {
			n.book.Belongs(j.id, j.BelongsTo)
			n.book.JobChanged(j.id, j.row(&sched.JobView{}))
			n.step(&msg.JobStarted{
				Job: j.id, Driver: p.id, Detached: j.Detached, Expire: max(p.hello.Expire, 0),
				Info: wire.Encoded(&j.JobInfo), Platforms: j.Platforms,
			})
		} else {
			n.step(&msg.JobAttached{Job: j.id, Driver: p.id})
			j.tellReads()
		}
	}
	err := p.welcome()
	if err != nil {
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

// welcome answers the Hello of a registered process. The loop is held, so that nothing is written
// before it.
func (p *proc) welcome() error {
	n := p.n
	w := &ipc.Welcome{
		Version: p.version, Proc: p.id, Peer: n.id, Socket: n.cfg.Socket, InlineLimit: raygo.InlineLimit, FirstSeq: 1,
		Reads: n.reads, Actors: true,
	}
	if n.spans != nil {
		w.Spans, w.Sampled = true, n.spans.Sampled()
	}
	var arena *os.File
	if j := p.job; j != nil {
		arena, w.ArenaSize, w.ViewBudget = j.arena, j.arenaSize, uint64(n.cfg.ObjectStoreMemory)/4
		w.Job, w.Detached = j.id, j.Detached
	}
	if p.self != nil {
		w.GPUIDs, w.PID, w.Cleanup = p.self.gpus, p.pid, p.job.Cleanup
	}
	err := p.conn.SendWelcome(w, arena)
	if err != nil {
		p.forget()
	}
	return err
}
