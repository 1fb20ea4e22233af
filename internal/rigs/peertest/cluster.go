package peertest

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// meetTime bounds how long peers may take to find each other.
const meetTime = time.Minute

// drainTime is how long a test waits for a drain, which may have to pass a large program on.
const drainTime = 3 * time.Minute

// Processes are raygo-peer processes on loopback that share a cluster of their
// own.
type Processes struct {
	t     testing.TB
	dir   string
	opts  Options
	peers []*Process

	// bridges numbers the processes of Bridge and Refused, which are not in peers.
	bridges int
}

// Options say how the peers of a cluster are started. The zero value is fine.
type Options struct {
	// CPUs that each peer offers; 0 means 1, a negative number none.
	CPUs int
	// Args are further flags of every peer.
	Args []string
	// Each gives peer i flags of its own.
	Each func(i int) []string
	// Platform says for which os/arch the command of peer i is built; "" is this
	// machine's own.
	Platform func(i int) string
}

// Process is one raygo-peer process.
type Process struct {
	// Ready is what the process printed at its latest start: its ID, addresses and socket.
	Ready node.Ready

	c *Processes
	// i is the peer's index in c, or above 1000 for a bridge. It names its directory and socket.
	i    int
	args []string // if set, replaces --bootstrap and the flags of Options
	// cmd is nil once the process has been killed, drained or ended.
	cmd *exec.Cmd
	// ended receives the result of cmd.Wait, once.
	ended  chan error
	paused bool
	stderr *prefixed
}

// Cluster starts n peers that bootstrap from the first, and waits until all see each other. They
// end with the test.
func Cluster(t testing.TB, n int, opts ...Options) *Processes {
	t.Helper()
	testmode.NeedsPeer(t)
	NeedsOwnPeers(t, "it starts a cluster of its own")
	c := &Processes{t: t, dir: socketDir(t)}
	if len(opts) > 0 {
		c.opts = opts[0]
	}
	for range n {
		c.Add()
	}
	c.Meet()
	return c
}

// Add starts one more peer, which bootstraps from the first. It does not wait until the others see
// it.
func (c *Processes) Add() *Process {
	c.t.Helper()
	p := &Process{c: c, i: len(c.peers)}
	c.peers = append(c.peers, p)
	p.Start()
	c.t.Cleanup(p.end)
	return p
}

// Join starts one more peer that has an invite and no other address.
func (c *Processes) Join(invite string) *Process {
	c.t.Helper()
	p := &Process{c: c, i: len(c.peers), args: []string{"--join", invite}}
	c.peers = append(c.peers, p)
	p.Start()
	c.t.Cleanup(p.end)
	return p
}

// Refused runs an extra peer that is expected to exit, and returns its output.
func (c *Processes) Refused(args ...string) (string, error) {
	c.t.Helper()
	c.bridges++
	name := filepath.Join(c.dir, fmt.Sprintf("x%d", c.bridges))
	cmd := exec.Command(Command(c.t),
		append([]string{"--data-dir", name, "--socket", name + ".sock", "--http", "off"}, args...)...)
	cmd.Env = c.environ()
	timer := time.AfterFunc(meetTime, func() { _ = cmd.Process.Kill() })
	defer timer.Stop()
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// environ gives the peers their own XDG directories, as if they belonged to a separate user.
func (c *Processes) environ() []string {
	return append(os.Environ(), "XDG_RUNTIME_DIR="+c.dir, "XDG_DATA_HOME="+filepath.Join(c.dir, "data"))
}

// Bridge starts a process that serves programs and offers nothing, joined to the first peer. It is
// not one of the cluster's peers.
func (c *Processes) Bridge() *Process {
	c.t.Helper()
	c.bridges++
	p := &Process{c: c, i: 1000 + c.bridges, args: []string{"--bridge", c.peers[0].Ready.Addrs[0]}}
	p.Start()
	c.t.Cleanup(p.end)
	return p
}

// Peer is peer i, counted from 0.
func (c *Processes) Peer(i int) *Process { return c.peers[i] }

// Dir is the peers' XDG_RUNTIME_DIR. A process that uses it acts as the same user.
func (c *Processes) Dir() string { return c.dir }

// IDs are the IDs of the peers.
func (c *Processes) IDs() []string {
	var ids []string
	for _, p := range c.peers {
		ids = append(ids, p.Ready.ID)
	}
	return ids
}

// Meet waits until every peer that runs sees all that run.
func (c *Processes) Meet() {
	c.t.Helper()
	var live []*Process
	for _, p := range c.peers {
		if p.cmd != nil && !p.paused {
			live = append(live, p)
		}
	}
	deadline := time.Now().Add(meetTime)
	for _, p := range live {
		for {
			seen, err := p.asker().sees()
			missing := ""
			for _, q := range live {
				if !seen[q.Ready.ID] {
					missing = q.Ready.ID
				}
			}
			if err == nil && missing == "" {
				break
			}
			if time.Now().After(deadline) {
				c.t.Fatalf("peer %d sees %v after %s, not %s (%v)", p.i, seen, meetTime, missing, err)
			}
			time.Sleep(20 * time.Millisecond)
		}
	}
}

// sees returns the peers that this one knows, and whether each is alive.
func (p *Peer) sees() (map[string]bool, error) {
	var rows ipc.Rows[ipc.NodeRow]
	if err := p.Asked(&ipc.Query{Op: ipc.QueryNodes, Limit: 1000}, &rows); err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	for i := range rows.Rows {
		seen[rows.Rows[i].PeerID] = rows.Rows[i].Alive
	}
	return seen, nil
}

// Start starts the process, or starts it again with the same directory, identity
// and flags.
func (p *Process) Start() {
	t, c := p.c.t, p.c
	t.Helper()
	home := filepath.Join(c.dir, strconv.Itoa(p.i))
	cpus := c.opts.CPUs
	switch {
	case cpus == 0:
		cpus = 1
	case cpus < 0:
		cpus = 0
	}
	args := []string{
		"--data-dir", home, "--socket", filepath.Join(c.dir, fmt.Sprintf("%d.sock", p.i)),
		"--num-cpus", strconv.Itoa(cpus), "--http", "off", "--log-level", "warn",
	}
	if os.Getuid() == 0 {
		args = append(args, "--isolation", "namespaces") // tasks write into directories of their tests
	}
	switch {
	case p.args != nil:
		args = append(args, p.args...)
	case p.i > 0:
		args = append(args, "--bootstrap", c.peers[0].Ready.Addrs[0])
	}
	if p.args == nil {
		args = append(args, c.opts.Args...)
		if c.opts.Each != nil {
			args = append(args, c.opts.Each(p.i)...)
		}
	}
	name := Command(t)
	if c.opts.Platform != nil && c.opts.Platform(p.i) != "" {
		name = Build(t, c.opts.Platform(p.i), "build", "github.com/raygo/raygo/cmd/raygo-peer")
	}
	cmd := exec.Command(name, args...)
	cmd.Env = c.environ()
	cmd.SysProcAttr = platform.TiedToParent(syscall.SIGKILL)
	p.stderr = &prefixed{t: t, prefix: fmt.Sprintf("peer %d: ", p.i)}
	cmd.Stderr = p.stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatalf("start peer %d: %v", p.i, err)
	}
	p.cmd, p.paused, p.ended = cmd, false, make(chan error, 1)
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err == nil {
		err = json.Unmarshal(line, &p.Ready)
	}
	go func() { p.ended <- cmd.Wait() }()
	if err != nil {
		t.Fatalf("peer %d did not become ready: %v", p.i, err)
	}
}

// PID is the process's ID.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Kill kills the process with SIGKILL and waits for it.
func (p *Process) Kill() {
	p.c.t.Helper()
	_ = p.cmd.Process.Kill()
	p.wait()
	p.cmd = nil
}

// Pause stops the process in its tracks; its workers go on. It returns when every thread has stopped.
// The signal alone is not enough: other threads run on until one of them has taken it.
func (p *Process) Pause() {
	p.c.t.Helper()
	if p.paused {
		return
	}
	p.signal(syscall.SIGSTOP)
	p.paused = true
	var status syscall.WaitStatus
	var err error = syscall.EINTR
	for errors.Is(err, syscall.EINTR) {
		_, err = syscall.Wait4(p.PID(), &status, syscall.WUNTRACED, nil)
	}
	if err != nil || !status.Stopped() {
		p.c.t.Fatalf("peer %d ended instead of stopping: status %#x, %v", p.i, status, err)
	}
}

// Resume lets it go on.
func (p *Process) Resume() { p.signal(syscall.SIGCONT); p.paused = false }

// Drain asks the process to end in order, and waits until it has.
func (p *Process) Drain() { p.c.t.Helper(); DrainTogether(p) }

// DrainTogether is Drain of several at the same time.
func DrainTogether(all ...*Process) {
	for _, p := range all {
		p.c.t.Helper()
		p.signal(syscall.SIGTERM)
	}
	for _, p := range all {
		p.drained()
	}
}

// drained waits for the end of a process that was asked to end in order.
func (p *Process) drained() {
	p.c.t.Helper()
	select {
	case err := <-p.ended:
		if err != nil {
			p.c.t.Errorf("peer %d ended with: %v", p.i, err)
		}
		p.cmd = nil
	case <-time.After(drainTime):
		p.c.t.Fatalf("peer %d did not end within %s of SIGTERM", p.i, drainTime)
	}
}

func (p *Process) signal(s syscall.Signal) {
	p.c.t.Helper()
	if err := p.cmd.Process.Signal(s); err != nil {
		p.c.t.Fatalf("signal %v to peer %d: %v", s, p.i, err)
	}
}

// wait waits for the process to be gone.
func (p *Process) wait() { p.log(<-p.ended) }

// log logs an abnormal exit.
func (p *Process) log(err error) {
	if err != nil {
		p.c.t.Logf("peer %d ended: %v", p.i, err)
	}
}

// end ends a process that still runs when its test does.
func (p *Process) end() {
	if p.cmd == nil {
		return
	}
	if p.paused {
		p.Resume()
	}
	_ = p.cmd.Process.Signal(syscall.SIGTERM)
	_ = p.cmd.Process.Signal(syscall.SIGINT) // a second signal stops it at once; two equal ones can merge
	select {
	case err := <-p.ended:
		p.log(err)
	case <-time.After(endTime):
		p.c.t.Errorf("peer %d did not end within %s; what it does:", p.i, endTime)
		_ = p.cmd.Process.Signal(syscall.SIGQUIT) // its stacks go to the log
		select {
		case err := <-p.ended:
			p.log(err)
		case <-time.After(endTime):
			_ = p.cmd.Process.Kill()
			p.wait()
		}
	}
	p.cmd = nil
}

// asker returns a Peer without a node, which is good only for the methods that use the socket.
func (p *Process) asker() *Peer { return &Peer{Ready: p.Ready, t: p.c.t} }

// Asked is like Ask, but returns the error.
func (p *Process) Asked(q *ipc.Query, body any) error { return p.asker().Asked(q, body) }

// Parts calls part with each part of an answer.
func (p *Process) Parts(q *ipc.Query, part func(body []byte, last bool) error) error {
	return p.asker().Parts(q, part)
}

// Ask puts a question to the peer as a command does and decodes the answer.
func (p *Process) Ask(q *ipc.Query, body any) { p.c.t.Helper(); p.asker().Ask(p.c.t, q, body) }

// Logs are the lines that a task or a job wrote, wherever it ran, and the peers
// whose lines are missing.
func (p *Process) Logs(id string) ipc.LogChunk { p.c.t.Helper(); return p.asker().Logs(p.c.t, id) }

// Metrics are the peer's, from its HTTP port, as text.
func (p *Process) Metrics() string { p.c.t.Helper(); return p.asker().Metrics(p.c.t) }

// Page is [Peer.Page].
func (p *Process) Page(path string) func() ([]byte, error) { return p.asker().Page(p.c.t, path) }

// Driver attaches the test to the peer as a driver of its own job, until the
// test ends.
func (p *Process) Driver(opts ...raygo.InitOption) context.Context {
	p.c.t.Helper()
	return p.asker().DriverFor(p.c.t, opts...)
}

// DriverFor is Driver for a subtest: the job ends with t.
func (p *Process) DriverFor(t testing.TB, opts ...raygo.InitOption) context.Context {
	t.Helper()
	return p.asker().DriverFor(t, opts...)
}

// Session is DriverFor with the session, for a test that needs the job's ID or closes it early.
func (p *Process) Session(t testing.TB, opts ...raygo.InitOption) (context.Context, *raygo.Session) {
	t.Helper()
	return p.asker().session(t, opts...)
}

// On sends tasks to a peer while it is there, and elsewhere when it is gone.
func On(peer string) raygo.Option { return raygo.Strategy(raygo.NodeAffinity(peer, true)) }

// Logged reports whether text is in the first 64 KiB that the process has logged since its start.
func (p *Process) Logged(text string) bool {
	p.stderr.mu.Lock()
	defer p.stderr.mu.Unlock()
	return strings.Contains(string(p.stderr.head), text)
}

// prefixed passes a process's log on to the test's.
type prefixed struct {
	t      testing.TB
	prefix string

	mu sync.Mutex

	// head is the first 64 KiB of the log, for Process.Logged. mu guards it.
	head []byte
}

func (w *prefixed) Write(b []byte) (int, error) {
	w.mu.Lock()
	w.head = append(w.head, b[:min(len(b), 64<<10-len(w.head))]...)
	w.mu.Unlock()
	for line := range strings.Lines(string(b)) {
		_, _ = fmt.Fprint(w.t.Output(), w.prefix+line)
	}
	return len(b), nil
}
