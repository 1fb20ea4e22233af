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

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/provider"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/node"
)

// machineLabel is the label by which a peer says which machine it is.
const machineLabel = "raygo-machine"

// AnyAddress is where peers listen unless the user says otherwise.
const AnyAddress = "/ip4/0.0.0.0/tcp/0"

// otherCluster names the environment variables that would make a peer join another cluster. They
// are removed for the peer of this machine and for the machines' peers.
var otherCluster = []string{"RAYGO_CLUSTER_KEY", "RAYGO_JOIN", "RAYGO_JOIN_FILE", "RAYGO_BOOTSTRAP", "RAYGO_BRIDGE"}

// machineScript is the shell script that runs a peer in a temporary folder, and deletes the folder
// afterwards. Its format arguments are the variables to unset, the machine's name, the token and
// the peer's flags. The files of jobs stay: in the home, or beside that folder at a peer of 0.4.0.
//
// The shell survives a signal to all processes, so that it can clean up. The peer drains for less
// than the 30 s that Slurm usually grants. The lock keeps systemd-tmpfiles out of the folder.
const machineScript = `[ -x "${peer:-}" ] || peer=raygo-peer
unset %s
[ -w "${TMPDIR:-}" ] || unset TMPDIR
dir=$(mktemp -d "${TMPDIR:-/tmp}/%s.XXXXXX") || exit
[ -n "${RAYGO_FILES_DIR:-}" ] || export RAYGO_FILES_DIR="${TMPDIR:-/tmp}" RAYGO_FILES_DIR_TEMPORARY=true
trap : TERM INT HUP
exec 9<"$dir"; flock -sn 9 2>/dev/null
cat >"$dir/token" <<'RAYGO_TOKEN'
%s
RAYGO_TOKEN
"$peer" --data-dir "$dir/data" --socket "$dir/peer.sock" --join-file "$dir/token" --drain-timeout 25s %s \
	</dev/null 9<&-
code=$?
trap '' TERM INT HUP
rm -rf "$dir"
exit $code
`

// script returns the shell script that runs a peer on the named machine. A kept peer does not leave for idleness while
// the peer of this machine is there.
func (s *State) script(name string, kept bool, token string) string {
	flags := []string{"--labels=" + machineLabel + "=" + name}
	if s.Idle > 0 {
		flags = append(flags, "--idle-timeout="+s.Idle.String())
	}
	if s.Idle > 0 && kept {
		flags = append(flags, "--kept-by="+s.Peer)
	}
	if !s.Config.hasPeerFlag("--listen") {
		flags = append(flags, "--listen="+AnyAddress)
	}
	flags = append(flags, s.Config.PeerFlags...)
	for i := range flags {
		flags[i] = provider.Quote(flags[i])
	}
	// This is no flag, because the machine may have a raygo-peer of 0.2.0.
	variables := "RAYGO_SCALED_BY=" + provider.Quote(s.Peer)
	if s.Config.hasPeerFlag("--files-dir") {
		variables += " RAYGO_FILES_DIR=." // The flag overrides it, and the script does not call it temporary.
	}
	if s.Config.Add != "" { // Such a machine is deleted in the end, unlike a host of SSH or Slurm.
		variables += " RAYGO_EPHEMERAL_DISK=true"
	}
	return "export " + variables + "\n" +
		fmt.Sprintf(machineScript, strings.Join(otherCluster, " "), name, token, strings.Join(flags, " "))
}

// hasPeerFlag reports whether one of the user's flags for the machines' peers begins with name.
func (c *Config) hasPeerFlag(name string) bool {
	return slices.ContainsFunc(c.PeerFlags, func(f string) bool { return strings.HasPrefix(f, name) })
}

// localPeer is the peer on this machine. It is a process of its own, so that jobs outlive the autoscaler.
type localPeer struct {
	// Ready is the peer's ID, socket and addresses, as it printed them at its start.
	node.Ready
	pid int
	// keep is the peer's stdin. Once it is closed, the peer leaves when it is idle. It is nil if an adopted peer's
	// stdin could not be opened.
	keep io.Closer
	// ended is closed when the process has ended.
	ended chan struct{}
	// log is the path of the file that has its stderr.
	log string
}

// startLocalPeer starts the peer of this machine, and waits until it is ready.
func startLocalPeer(d Dir, c *Config) (*localPeer, error) {
	log, err := os.OpenFile(d.peerLog(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	defer log.Close()
	cmd := exec.Command(c.Peer, "--data-dir", d.path(peerDir), "--socket", ipc.DefaultSocket(), "--transient",
		"--cluster-key", d.path(keyName), "--listen", c.Listen, "--num-cpus", fmt.Sprint(c.LocalCPUs))
	if c.LocalCPUs == 0 {
		cmd.Args = append(cmd.Args, "--num-gpus", "0")
	}
	if c.Grace > 0 { // the machines adopt it
		cmd.Args = append(cmd.Args, "--grace-period", c.Grace.String())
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

// dial connects to the peer. It tries the default socket too, because that moves when the user logs out or in.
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

// localPeer returns the peer of this machine as the state records it. The result can be dialled,
// but does not watch the process.
func (s *State) localPeer() *localPeer {
	return &localPeer{Ready: node.Ready{ID: s.Peer, Socket: s.PeerSocket, Addrs: s.PeerAddrs}, pid: s.PeerPID}
}

// adoptLocalPeer takes over the peer of an earlier autoscaler. It returns nil if that has ended.
func adoptLocalPeer(ctx context.Context, d Dir, s *State) *localPeer {
	if !runs(s.PeerPID, d.path(peerDir)) {
		return nil
	}
	p := s.localPeer()
	p.ended, p.log = make(chan struct{}), d.peerLog()
	// If its stdin cannot be held, the peer leaves once it is idle, and is started again.
	stdin, _ := platform.FilePathOf(p.pid, 0)
	if in, err := os.OpenFile(stdin, os.O_WRONLY|syscall.O_NONBLOCK, 0); err == nil {
		p.keep = in
	}
	go func() {
		for beat.Sleep(ctx, decideEvery/4) {
			if !runs(p.pid, d.path(peerDir)) {
				close(p.ended)
				return
			}
		}
	}()
	return p
}

// release lets the peer leave when it is idle.
func (p *localPeer) release() {
	if p.keep != nil {
		_ = p.keep.Close()
	}
}

func (d Dir) peerLog() string { return filepath.Join(d.Logs(), "peer.log") }
