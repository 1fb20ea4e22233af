package fleet

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/process/procs"
	"github.com/raygo/raygo/sdk/p2p"
)

// Variable names the environment variable that makes this binary a peer of a
// fleet: its settings, in JSON.
const Variable = "RAYGO_FLEET_PEER"

// settings configure one peer process. The parent passes them in Variable.
type settings struct {
	// Name is the peer's number in its fleet. Its files are named after it.
	Name string
	// Dir is the directory that all peers of the fleet share.
	Dir string
	// CPUs is how many CPUs the peer offers. A negative number means none.
	CPUs float64
	// Store is the size of the object store in bytes.
	Store int64
	// Bootstrap has the multiaddrs of the peer to join through. It is empty for the first peer.
	Bootstrap []string
	// Resources names custom resources, of which the peer offers one unit each.
	Resources []string
	// Profile is the directory for a CPU profile, or "" for none.
	Profile string
}

// ready is the line of JSON that a peer prints on stdout once it accepts connections. Its fields
// are copied into Peer.
type ready struct {
	ID      string
	Address string
	Addrs   []string
}

// Peer is the process of one peer in a fleet.
type Peer struct {
	ID string
	// Address is where programs on this machine connect, as unix:///PATH.
	Address string
	// Addrs are the multiaddrs at which other peers connect.
	Addrs []string

	cmd *exec.Cmd
	// in is the process's stdin. Closing it asks the peer to stop.
	in io.WriteCloser
}

// PID is its process ID.
func (p *Peer) PID() int { return p.cmd.Process.Pid }

// Kill kills the process, so the peer cannot tell the others that it leaves. Fleet.Peers still
// lists it until Fleet.Remove is called.
func (p *Peer) Kill() error { return p.cmd.Process.Kill() }

// startPeer starts a peer process and waits until it is ready. The peer exits when its stdin
// closes, so it cannot outlive us.
func startPeer(ctx context.Context, s settings) (*Peer, error) {
	path, err := platform.Executable()
	if err != nil {
		return nil, fmt.Errorf("find this program: %w", err)
	}
	told, err := json.Marshal(&s)
	if err != nil {
		return nil, err
	}
	p := &Peer{cmd: exec.Command(path)}
	// A separate XDG_RUNTIME_DIR gives this fleet its own loopback key.
	p.cmd.Env = append(os.Environ(), Variable+"="+string(told), "XDG_RUNTIME_DIR="+s.Dir)
	p.cmd.Stderr = os.Stderr
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // the terminal's signals are for us
	if p.in, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := p.cmd.Start(); err != nil {
		return nil, err
	}
	hurry := context.AfterFunc(ctx, func() { _ = p.in.Close() })
	line, err := bufio.NewReader(out).ReadBytes('\n')
	hurry()
	var r ready
	switch {
	case err != nil:
		err = errors.Join(ctx.Err(), errors.New("it exited before it was ready"))
	default:
		err = json.Unmarshal(line, &r)
	}
	if err != nil {
		p.stop()
		return nil, err
	}
	p.ID, p.Address, p.Addrs = r.ID, r.Address, r.Addrs
	return p, nil
}

// stop asks the peer to exit and waits for that. It kills the process after endTime.
func (p *Peer) stop() {
	_ = p.in.Close()
	kill := time.AfterFunc(endTime, func() { _ = p.cmd.Process.Kill() })
	defer kill.Stop()
	_ = p.cmd.Wait()
}

// Serve makes this process a peer of a fleet if it was started as one, and then
// does not return.
func Serve() {
	told := os.Getenv(Variable)
	if told == "" {
		return
	}
	_ = os.Unsetenv(Variable)
	var s settings
	err := json.Unmarshal([]byte(told), &s)
	if err == nil {
		err = s.serve()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "raygo: a peer of this machine:", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// serve runs the peer until standard input ends.
func (s *settings) serve() error {
	ctx, cancel := context.WithCancel(context.Background())
	var adapting sync.WaitGroup
	adapting.Go(func() { procs.Adapt(ctx) })
	defer adapting.Wait()
	defer cancel()
	go func() { // ends with standard input, or with the process
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	custom := map[string]float64{}
	for _, r := range s.Resources {
		custom[r] = 1
	}
	p, err := p2p.Start(ctx, p2p.Config{
		Resources: custom,
		DataDir:   s.place(""), Socket: s.place(".sock"), NumCPUs: s.CPUs, ObjectStoreMemory: s.Store,
		Bootstrap: s.Bootstrap,
	})
	if err != nil {
		return err
	}
	profile, err := Profile(s.Profile, "peer-"+s.Name)
	if err != nil {
		return errors.Join(err, p.Stop())
	}
	line, err := json.Marshal(&ready{ID: p.ID(), Address: p.Address(), Addrs: p.Addrs()})
	if err == nil {
		_, err = fmt.Fprintf(os.Stdout, "%s\n", line)
	}
	if err != nil {
		return errors.Join(err, p.Stop())
	}
	select {
	case <-ctx.Done():
	case <-p.Done():
	}
	profile()
	return p.Stop()
}
