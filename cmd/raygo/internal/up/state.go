// Package up runs the cluster of 'raygo up': a peer on this machine that has the cluster's key, and the machines
// that package autoscaler asks for. Everything is recorded in a state directory before it is started, so Down can
// stop it all even if the autoscaler has crashed.
//
// The autoscaler is the process that adds and removes machines (run.go). The cleaner is a second process that
// removes rented machines if the autoscaler dies (cleaner.go). Apart from these, a [Step] makes a cluster of the
// nodes that one srun has started.
package up

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/cmd/raygo/internal/autoscaler"
	"github.com/raygo/raygo/cmd/raygo/internal/provider"
	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/beat"
)

// Config is what the user has asked for. One of Hosts, Slurm and Add says where machines come from.
type Config struct {
	Hosts      []string `json:"ssh,omitempty"`
	Slurm      bool     `json:"slurm,omitempty"`
	SbatchArgs []string `json:"sbatch_args,omitempty"`
	// Add, Remove and StateOf are the user's shell commands for a machine, and WorkDir is where they run.
	Add     string `json:"add,omitempty"`
	Remove  string `json:"remove,omitempty"`
	StateOf string `json:"state,omitempty"`
	WorkDir string `json:"work_dir"`
	// Command is the command line that asks for all this. Messages quote it.
	Command string `json:"command,omitempty"`

	// SlurmClusters names the Slurm clusters that the jobs go to. It is saved because Down may run
	// in a shell whose variables would choose others.
	SlurmClusters *string `json:"slurm_clusters,omitempty"`
	// PythonDir is the folder of the user's python3. It is added to the PATH on SSH hosts, so that
	// a host which shares the folder offers the same version.
	PythonDir string `json:"python_dir,omitempty"`

	// Peer is the path of raygo-peer, and PeerFlags are the user's flags for the machines' peers.
	Peer      string   `json:"raygo_peer"`
	PeerFlags []string `json:"peer_flags,omitempty"`
	// Listen and LocalCPUs are the address and the CPUs of the peer on this machine.
	Listen    string  `json:"listen"`
	LocalCPUs float64 `json:"local_cpus"`

	// Min and Max bound the number of machines. State saves them, and the next two, in autoscaler.Cluster.
	Min int `json:"-"`
	Max int `json:"-"`
	// Idle is how long a peer is idle before it leaves. With 0, peers stay until Down.
	Idle time.Duration `json:"-"`
	// Grace is the cluster's grace period for silent peers. 0 means the default.
	Grace time.Duration `json:"-"`

	// Background leaves the cluster up when the autoscaler is stopped, as it is when its machine shuts down.
	Background bool `json:"-"`
}

// The names of the state file, the cluster's key and the local peer's data directory within a Dir.
const (
	stateName = "state.json"
	keyName   = "cluster.key"
	peerDir   = "peer"
)

// stateVersion is the version of the format of state.json. Load refuses any other.
const stateVersion = 1

// State is what is known of the cluster. It is saved as state.json, from which other commands and a
// later autoscaler read it.
type State struct {
	Version int    `json:"version"`
	Config  Config `json:"config"`
	// PID is the process ID of the latest autoscaler. Dir.Scaling says whether that still runs.
	PID int `json:"scaler_pid"`
	// CleanerPID is that of the process that removes machines after the autoscaler's death, if there is one.
	CleanerPID int `json:"cleaner_pid,omitempty"`
	// These are the ID, the process ID, the socket and the addresses of the peer on this machine.
	Peer       string   `json:"peer_id"`
	PeerPID    int      `json:"peer_pid"`
	PeerSocket string   `json:"peer_socket,omitempty"`
	PeerAddrs  []string `json:"peer_addrs,omitempty"`
	// Named is the number in the name of the latest machine, so that no name is used twice.
	Named int `json:"named,omitempty"`
	// Unfit are the needs of waiting tasks that no machine meets.
	Unfit []string `json:"unfit,omitempty"`
	// Ended are the peers of removed machines, until the cluster has been told that they are gone for good.
	Ended []string `json:"ended_peers,omitempty"`
	autoscaler.Cluster

	// saved is what this process last wrote to the state file. An equal state is not written again.
	saved []byte
}

// Dir is the folder of the cluster that was started on one machine.
type Dir string

// dataDir is raygo's default data directory, which peers hide from tasks.
func dataDir() (string, error) {
	if dir := os.Getenv("XDG_DATA_HOME"); filepath.IsAbs(dir) {
		return filepath.Join(dir, "raygo"), nil
	}
	home, err := os.UserHomeDir()
	return filepath.Join(home, ".local", "share", "raygo"), err
}

// Here returns this machine's folder. Its path has the host name, because machines may share a home
// directory.
func Here() (Dir, error) {
	data, err := dataDir()
	if err != nil {
		return "", err
	}
	host, err := os.Hostname()
	return Dir(filepath.Join(data, "up", host)), err
}

func (d Dir) path(name string) string { return filepath.Join(string(d), name) }

// Logs is the folder of all logs. It stays until the next cluster starts.
func (d Dir) Logs() string { return d.path("logs") }

// Log is the file of the autoscaler's messages, if it runs in the background.
func (d Dir) Log() string { return filepath.Join(d.Logs(), "scaler.log") }

// Others returns the names of other machines that share this home directory and have a cluster up.
func (d Dir) Others() (hosts []string) {
	parent := filepath.Dir(string(d))
	entries, _ := os.ReadDir(parent) // this only adds to a message
	for _, e := range entries {
		other := Dir(filepath.Join(parent, e.Name()))
		if _, err := other.Load(); err == nil && other != d {
			hosts = append(hosts, e.Name())
		}
	}
	return hosts
}

// Load reads the state. The error is fs.ErrNotExist if no cluster is up.
func (d Dir) Load() (*State, error) {
	path := d.path(stateName)
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	s := new(State)
	if err := json.Unmarshal(b, s); err != nil {
		return nil, fmt.Errorf("%s is damaged (%w): end the machines that it names by hand, and delete it", path, err)
	}
	if s.Version != stateVersion {
		return nil, fmt.Errorf("%s is of version %d: use the raygo that wrote it", path, s.Version)
	}
	return s, nil
}

// save replaces the state file atomically, unless s is unchanged since it was last saved.
func (d Dir) save(s *State) error {
	b, err := json.MarshalIndent(s, "", " ")
	if err != nil || bytes.Equal(b, s.saved) {
		return err
	}
	if err := atomicfile.WriteSynced(d.path(stateName), b); err != nil {
		return err
	}
	s.saved = b
	return nil
}

// errLocked says that an autoscaler runs, or another Down.
var errLocked = errors.New("another raygo up or raygo down runs on this machine")

// lock makes the caller the only one that changes the folder, until it closes the file.
func (d Dir) lock() (*os.File, error) {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(d.path("lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	// Unlike flock, this lock tells who holds it.
	err = unix.FcntlFlock(f.Fd(), unix.F_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
	if err == nil {
		return f, nil
	}
	_ = f.Close()
	if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EACCES) {
		return nil, errLocked
	}
	return nil, fmt.Errorf("lock %s: %w", f.Name(), err)
}

// awaitLock tries the lock until it gets it or ctx ends. It calls between after each pause.
func (d Dir) awaitLock(ctx context.Context, pause time.Duration, between func()) (*os.File, error) {
	lock, err := d.lock()
	for errors.Is(err, errLocked) {
		if !beat.Sleep(ctx, pause) {
			break
		}
		between()
		lock, err = d.lock()
	}
	return lock, err
}

// Scaling reports whether the autoscaler of s runs. The autoscaler itself must not call it, because closing
// any descriptor of the lock file releases the process's lock.
func (d Dir) Scaling(s *State) bool {
	f, err := os.Open(d.path("lock"))
	if err != nil {
		return false
	}
	defer f.Close()
	holder := unix.Flock_t{Type: unix.F_WRLCK}
	err = unix.FcntlFlock(f.Fd(), unix.F_GETLK, &holder)
	return err == nil && holder.Type != unix.F_UNLCK && int(holder.Pid) == s.PID
}

// provider returns the source of machines that c asks for.
func (c *Config) provider(d Dir) provider.Provider {
	switch {
	case c.Slurm:
		return &provider.Slurm{Args: c.SbatchArgs, Clusters: c.SlurmClusters, Peer: c.Peer, Logs: d.Logs()}
	case len(c.Hosts) > 0:
		return &provider.SSH{Peer: c.Peer, Path: c.PythonDir}
	}
	return &provider.Commands{
		AddCommand: c.Add, RemoveCommand: c.Remove, StateCommand: c.StateOf, Dir: c.WorkDir, Logs: d.Logs(),
	}
}

// pools returns a pool of one machine for each SSH host, or else a single pool of Max machines.
func (c *Config) pools() (pools []autoscaler.Pool) {
	for _, host := range c.Hosts {
		pools = append(pools, autoscaler.Pool{Host: host, Size: 1})
	}
	if pools == nil {
		return []autoscaler.Pool{{Size: c.Max}}
	}
	return pools
}
