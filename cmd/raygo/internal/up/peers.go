package up

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/provider"
	"github.com/raygo/raygo/node"
	"github.com/raygo/raygo/sdk/ipc"
)

// machineLabel is the label by which a peer says which machine it is.
const machineLabel = "raygo-machine"

// AnyAddress is where peers listen unless the user says otherwise.
const AnyAddress = "/ip4/0.0.0.0/tcp/0"

// otherCluster are variables that would make a peer a member of another cluster.
var otherCluster = []string{"RAYGO_CLUSTER_KEY", "RAYGO_JOIN", "RAYGO_JOIN_FILE", "RAYGO_BOOTSTRAP", "RAYGO_BRIDGE"}

// machineScript runs a peer in a folder of its own, and deletes that afterwards. The shell outlives a
// signal to all processes, to clean up. The peer drains for less than the 30 s that Slurm usually grants.
const machineScript = `[ -x "${peer:-}" ] || peer=raygo-peer
unset %s
[ -w "${TMPDIR:-}" ] || unset TMPDIR
dir=$(mktemp -d "${TMPDIR:-/tmp}/%s.XXXXXX") || exit
trap : TERM INT HUP
cat >"$dir/token" <<'RAYGO_TOKEN'
%s
RAYGO_TOKEN
"$peer" --data-dir "$dir/data" --socket "$dir/peer.sock" --join-file "$dir/token" --drain-timeout 25s %s </dev/null
code=$?
trap '' TERM INT HUP
rm -rf "$dir"
exit $code
`

// script is what a machine runs. A kept one stays while the peer of this machine does.
func (s *State) script(name string, kept bool, token string) string {
	flags := []string{"--labels=" + machineLabel + "=" + name}
	if s.Idle > 0 {
		flags = append(flags, "--idle-timeout="+s.Idle.String())
	}
	if s.Idle > 0 && kept {
		flags = append(flags, "--kept-by="+s.Peer)
	}
	if !slices.ContainsFunc(s.Config.PeerFlags, func(f string) bool { return strings.HasPrefix(f, "--listen") }) {
		flags = append(flags, "--listen="+AnyAddress)
	}
	flags = append(flags, s.Config.PeerFlags...)
	for i := range flags {
		flags[i] = provider.Quote(flags[i])
	}
	return fmt.Sprintf(machineScript, strings.Join(otherCluster, " "), name, token, strings.Join(flags, " "))
}

// localPeer is the peer on this machine. It is a process of its own, so that jobs outlive the scaler.
type localPeer struct {
	node.Ready
	pid   int
	keep  io.Closer // its stdin: once that is closed, it leaves when it is idle
	ended chan struct{}
	log   string
}

func startLocalPeer(d Dir, c *Config) (*localPeer, error) {
	log, err := os.OpenFile(filepath.Join(d.Logs(), "peer.log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command(c.Peer, "--data-dir", d.path(peerDir), "--socket", ipc.DefaultSocket(),
		"--cluster-key", d.path(keyName), "--listen", c.Listen, "--num-cpus", fmt.Sprint(c.LocalCPUs))
	if c.LocalCPUs == 0 {
		cmd.Args = append(cmd.Args, "--num-gpus", "0")
	}
	if c.Idle > 0 {
		cmd.Args = append(cmd.Args, "--idle-timeout", c.Idle.String(), "--kept-by", "stdin")
	}
	cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(otherCluster, name)
	})
	cmd.Stderr, cmd.SysProcAttr = log, &syscall.SysProcAttr{Setsid: true}
	p := &localPeer{ended: make(chan struct{}), log: log.Name()}
	if p.keep, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p.pid = cmd.Process.Pid
	line, _ := bufio.NewReader(out).ReadBytes('\n') // an error leaves a line that is not JSON
	go func() {
		_ = cmd.Wait()
		close(p.ended)
	}()
	if json.Unmarshal(line, &p.Ready) != nil {
		_ = cmd.Process.Kill()
		<-p.ended
		return nil, fmt.Errorf("the peer of this machine did not start: %s", provider.Tail(p.log))
	}
	return p, nil
}

// dial tries the default socket too, because that moves when the user logs out or in.
func (p *localPeer) dial(ctx context.Context) (c *ask.Client, err error) {
	for _, address := range []string{"unix://" + p.Socket, ask.Local} {
		if c, err = ask.Dial(ctx, address); err != nil {
			continue
		}
		if c.Peer == p.ID {
			return c, nil
		}
		err = errors.Join(fmt.Errorf("another peer has taken %s", c.Socket), c.Close())
	}
	return nil, err
}

// stopLocalPeer ends the peer on this machine, and with it the jobs that it owns.
func (s *State) stopLocalPeer(d Dir) error {
	runs := func() bool { // its process ID may have gone to another process
		args, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", s.PeerPID))
		return slices.Contains(strings.Split(string(args), "\x00"), d.path(peerDir))
	}
	// The first signal drains, and the second stops at once.
	for _, step := range []struct {
		signal syscall.Signal
		wait   time.Duration
	}{{syscall.SIGTERM, time.Second}, {syscall.SIGTERM, 20 * time.Second}, {syscall.SIGKILL, 5 * time.Second}} {
		if runs() {
			_ = syscall.Kill(s.PeerPID, step.signal) // it may have ended since
		}
		if poll(context.Background(), step.wait, func() bool { return !runs() }) {
			return nil
		}
	}
	return fmt.Errorf("process %d does not end", s.PeerPID)
}
