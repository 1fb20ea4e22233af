package up

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/node"
)

const (
	// meetTimeout is how long the nodes of a step wait for each other.
	meetTimeout = 2 * time.Minute
	// silenceTimeout is how long the other nodes keep running after they have lost their link to
	// the first node, unless they learn that it has left.
	silenceTimeout = 30 * time.Second
	// stepPoll is the pause between two checks of a condition.
	stepPoll = 100 * time.Millisecond
)

// Step describes this process's place in a Slurm job step, the processes that one srun has started.
// The first node makes a cluster and leaves a token in the shared home directory. One process on
// each other node joins with that token.
type Step struct {
	// Name identifies the step: the job's ID, the step's ID and the restart count.
	Name string
	// Nodes and Tasks are the numbers of machines and of processes in the step.
	Nodes, Tasks int
	// Node is the index of this machine in the step, from 0.
	Node int
	// First says that this process is the step's first task, which runs the program.
	First bool
	// FirstOnNode says that this process is the first task on its node, which runs the node's peer.
	FirstOnNode bool
}

// FindStep reads Slurm's variables. It returns nil unless srun has started several copies of this process.
func FindStep(getenv func(string) string) *Step {
	number := func(name string) int {
		n, _ := strconv.Atoi(getenv(name)) // 0 if it is not set
		return n
	}
	s := &Step{
		Name:  fmt.Sprintf("%d.%d.%d", number("SLURM_JOB_ID"), number("SLURM_STEP_ID"), number("SLURM_RESTART_COUNT")),
		Nodes: number("SLURM_STEP_NUM_NODES"), Tasks: number("SLURM_STEP_NUM_TASKS"), Node: number("SLURM_NODEID"),
		First: getenv("SLURM_PROCID") == "0", FirstOnNode: getenv("SLURM_LOCALID") == "0",
	}
	if s.Tasks < 2 || getenv("SLURM_PROCID") == "" || (s.First && runsOnce(getenv, platform.ProcFS())) {
		return nil
	}
	return s
}

// tokenFile returns the path at which the first node leaves the token, and makes its directory.
func (s *Step) tokenFile() (string, error) {
	data, err := dataDir()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(data, "steps")
	return filepath.Join(dir, s.Name), os.MkdirAll(dir, 0o700)
}

// ownPeer is a peer in this process.
type ownPeer struct {
	*node.Node
	ready node.Ready
	// stop ends the peer and waits for it. It must be called only once.
	stop func() error
}

// startStepPeer starts a peer that offers the CPUs and GPUs which Slurm has given to this node. It
// leaves no files behind.
func startStepPeer(cfg node.Config) (*ownPeer, error) {
	cfg.CPUs, cfg.GPUs, cfg.Listen = -1, -1, []string{AnyAddress}
	return startOwnPeer(cfg)
}

// startOwnPeer starts a private peer in this process.
func startOwnPeer(cfg node.Config) (*ownPeer, error) {
	cfg.Private, cfg.HTTP = true, "off"
	n, err := node.New(cfg)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan node.Ready, 1), make(chan error, 1)
	go func() { ended <- n.Run(ctx, func(r node.Ready) { ready <- r }) }()
	select {
	case r := <-ready:
		return &ownPeer{Node: n, ready: r, stop: func() error { cancel(); return <-ended }}, nil
	case err := <-ended:
		cancel()
		return nil, cmp.Or(err, errors.New("the peer ended before it was ready"))
	}
}

// Lead makes the cluster, waits for all nodes, and calls run with the address of this node's peer.
func (s *Step) Lead(ctx context.Context, notes io.Writer, run func(address string) error) (err error) {
	dir, remove, err := node.TempDir()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, remove()) }()
	key, err := member.NewAuthority()
	if err != nil {
		return err
	}
	if err := key.Save(filepath.Join(dir, keyName)); err != nil {
		return err
	}
	p, err := startStepPeer(node.Config{ClusterKeyFile: filepath.Join(dir, keyName)})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.stop()) }()
	if err := s.gather(ctx, key, p); err != nil {
		return err
	}
	fmt.Fprintf(notes, "raygo: the %d nodes of this step are one cluster\n", s.Nodes)
	return run("unix://" + p.ready.Socket)
}

// gather writes a token to the shared file, waits until all nodes have joined, and deletes the
// file.
func (s *Step) gather(ctx context.Context, key *member.Authority, p *ownPeer) error {
	token, err := key.NewToken(member.ClusterUser, member.RolePeer, 0, time.Now(), p.ready.Addrs)
	if err != nil {
		return err
	}
	file, err := s.tokenFile()
	if err != nil {
		return err
	}
	if err := atomicfile.Write(file, []byte(token.String())); err != nil {
		return err
	}
	defer os.Remove(file)
	if !poll(ctx, meetTimeout, func() bool { return len(p.Linked())+1 >= s.Nodes }) {
		return cmp.Or(ctx.Err(), fmt.Errorf("%d of %d nodes have joined after %s: each must run this command, "+
			"read %s and connect to this node; with --address local every task runs the program by itself",
			len(p.Linked())+1, s.Nodes, meetTimeout, file))
	}
	return nil
}

// Follow joins the cluster with the first node's token, and runs this node's peer until the first
// node's has ended.
func (s *Step) Follow(ctx context.Context) (err error) {
	file, err := s.tokenFile()
	if err != nil {
		return err
	}
	var text []byte
	found := poll(ctx, meetTimeout, func() bool {
		_, _ = os.ReadDir(filepath.Dir(file)) // NFS would otherwise remember that the file is missing
		text, err = os.ReadFile(file)
		return err == nil
	})
	if !found {
		return cmp.Or(ctx.Err(), fmt.Errorf("no token from the first node after %s: %w; "+
			"set XDG_DATA_HOME to a folder that all nodes share", meetTimeout, err))
	}
	token, err := member.ParseToken(string(text))
	if err != nil || len(token.Addrs) == 0 {
		return fmt.Errorf("read %s: %w", file, cmp.Or(err, errors.New("the token names no peer")))
	}
	p, err := startStepPeer(node.Config{Join: string(text)})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.stop()) }()
	first := filepath.Base(token.Addrs[0]) // a multiaddr ends in the peer's ID
	linked := func() bool { return slices.Contains(p.Linked(), first) }
	met := func() bool { // a short program can end between two looks at the link, but the token goes before
		_, err := os.Stat(file)
		return linked() || errors.Is(err, os.ErrNotExist)
	}
	if !poll(ctx, meetTimeout, met) {
		return cmp.Or(ctx.Err(), fmt.Errorf("the first node does not answer at %v within %s", token.Addrs, meetTimeout))
	}
	for seen := time.Now(); ctx.Err() == nil && time.Since(seen) < silenceTimeout; time.Sleep(stepPoll) {
		if linked() {
			seen = time.Now()
		} else if p.sawLeave(ctx, first) {
			break
		}
	}
	return nil
}

// sawLeave reports whether p knows that a peer has left or is dead.
func (p *ownPeer) sawLeave(ctx context.Context, peer string) bool {
	c, err := ask.Dial(ctx, "unix://"+p.ready.Socket)
	if err != nil {
		return false
	}
	defer c.Close()
	status, err := ask.One[ipc.ClusterStatus](ctx, c, ipc.Query{Op: ipc.QueryStatus})
	return err == nil && slices.ContainsFunc(status.Nodes.Rows, func(r ipc.NodeRow) bool {
		return r.PeerID == peer && (r.State == "LEFT" || r.State == "DEAD")
	})
}

// poll reports whether done became true in time.
func poll(ctx context.Context, timeout time.Duration, done func() bool) bool {
	for until := time.Now().Add(timeout); !done(); time.Sleep(stepPoll) {
		if ctx.Err() != nil || time.Now().After(until) {
			return false
		}
	}
	return true
}
