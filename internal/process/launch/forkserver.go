package launch

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/process/launch/cell"
)

// A fork server is a worker's command with forkServerArgument at its end. Its descriptor 3 carries this protocol, in
// which numbers are big-endian:
//
//  1. The fork server sends one byte when it is ready. If it writes any output before that, it is not used, unless
//     it has shared modules.
//  2. The peer sends a worker's soft RLIMIT_LOCKS in eight bytes, with the worker's descriptors 0 to 3.
//  3. The fork server forks twice, so that the worker becomes a child of the cell. It puts the worker into a process
//     group of its own, and answers with the process ID in four bytes.
//  4. Once the cell has adopted the worker, the peer sends one byte on the worker's own connection. Until then the
//     worker does nothing, and it exits if that connection ends.
//
// A fork server exits when its connection ends, or when its workers would differ from new ones.
const forkServerArgument = "template"

// These bound what a hanging fork server costs. The worker then starts as a new process.
const (
	readyWait = time.Minute
	forkWait  = 10 * time.Second
)

var errExplained = errors.New("it refuses to fork")

// forkServer is a process from which workers with one command, directory and environment are forked.
type forkServer struct {
	turn    chan struct{} // has a value while a worker uses the fields below
	process *Process      // nil until a worker has started it
	// broken says that the fork server has failed, so that workers start as new processes.
	broken bool
}

// forkFrom returns a worker that is forked from a fork server, which it starts if necessary. It returns nil if the
// worker has to be a new process.
func (l *Launcher) forkFrom(ctx context.Context, k *kind, s *Spec, worker cell.Worker) *Process {
	t := &k.forkServer
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	case <-ctx.Done():
		return nil
	}
	if t.broken {
		return nil
	}
	var p *Process
	var err error
	if t.process == nil {
		err = l.startForkServer(ctx, k, s, worker)
	}
	served := t.process != nil && k.forks > 0
	if err == nil {
		p, err = l.fork(ctx, t.process, s)
	}
	if err == nil {
		k.forks++
		l.forkServers.forks.Add(1)
		return p
	}
	t.broken = true
	if ctx.Err() == nil && k.life.Err() == nil {
		l.forkServers.failures.Add(1)
		l.log.Info("a fork server failed, so workers start as new processes", "job", s.Job, "err", err)
		if s.sharesModules() && !served && !errors.Is(err, errExplained) {
			k.sandbox.sayUnshared(s, "their fork server has died or hung: see the peer's log")
		}
	}
	k.end()
	if served { // another fork server may well work. One that never did is not tried again while its kind is in use.
		l.forkServers.forget(k)
	}
	return nil
}

// startForkServer starts the fork server of a kind of worker, and waits until it is ready.
func (l *Launcher) startForkServer(ctx context.Context, k *kind, s *Spec, worker cell.Worker) error {
	var spoke atomic.Bool
	quiet := *s
	quiet.BeforeOutput = nil
	wait := sharedReadyWait
	if !s.sharesModules() {
		wait = readyWait
		quiet.OutputPart = nil
		quiet.Output = func(bool, []byte) { spoke.Store(true) }
	}
	worker.Args = append(slices.Clone(worker.Args), forkServerArgument)
	p, err := l.execute(ctx, k.sandbox, &quiet, worker, nil)
	if err != nil {
		l.forkServers.release(k)
		return err
	}
	k.process = p
	l.watchers.Go(func() {
		select {
		case <-k.life.Done():
			p.Kill()
		case <-p.Done():
		}
		<-p.Done()
		_ = p.conn.Close()
		l.forkServers.release(k)
	})
	defer context.AfterFunc(ctx, p.Kill)()
	_ = p.conn.SetDeadline(time.Now().Add(wait)) // a closed connection shows in the next line
	if _, err := io.ReadFull(p.conn, make([]byte, 1)); err != nil {
		p.Kill()
		if p.Exit().Code == exitExplained {
			err = errExplained
		}
		return fmt.Errorf("wait for the fork server: %w (%s)", err, p.Exit().Report())
	}
	p.DrainOutput()
	if spoke.Load() || p.InLine() && !s.sharesModules() {
		return errors.New("the fork server has written output, which each worker should show")
	}
	return nil
}

// fork has a fork server make a worker.
func (l *Launcher) fork(ctx context.Context, forkServer *Process, s *Spec) (*Process, error) {
	w, err := openWires()
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, forkServer.Kill)()
	box := forkServer.sandbox
	started, err := box.cell.Adopt(func(mark uint64) (int, error) { return forkServer.askToFork(mark, w) })
	w.closeTheirs()
	if err != nil {
		w.closeAll()
		return nil, fmt.Errorf("fork a worker: %w", err)
	}
	_, _ = w.conn.Write([]byte{0}) // if the worker is dead already, its exit tells
	return l.watch(box, s, started, w, nil), nil
}

// askToFork is steps 2 and 3 of the protocol.
func (p *Process) askToFork(mark uint64, w *wires) (pid int, err error) {
	var fds []int
	for _, f := range w.theirs() {
		fds = append(fds, int(f.Fd()))
	}
	p.sandbox.plan.Own(fds)
	_ = p.conn.SetDeadline(time.Now().Add(forkWait)) // a closed connection shows in the next line
	request := binary.BigEndian.AppendUint64(nil, mark)
	if _, _, err := p.conn.WriteMsgUnix(request, unix.UnixRights(fds...), nil); err != nil {
		return 0, err
	}
	var answer int32
	if err := binary.Read(p.conn, binary.BigEndian, &answer); err != nil {
		return 0, err
	}
	if answer <= 0 {
		return 0, fmt.Errorf("the fork server names process %d", answer)
	}
	return int(answer), nil
}
