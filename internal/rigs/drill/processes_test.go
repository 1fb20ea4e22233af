//go:build slow

package drill_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/drill"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

// grace is the default. A short silence may last nearly as long, and on a busy machine the peers need some seconds of
// the remainder to reconnect.
const grace = time.Minute

func TestMain(m *testing.M) {
	if os.Getenv(raygo.WorkerEnv) != "" {
		_, _, err := raygo.Init(context.Background())
		panic(err) // a worker's Init does not return
	}
	testmode.MostlyWaits()
	m.Run()
	fmt.Print(drill.ExcuseReport())
}

func TestDrillsWithProcesses(t *testing.T) {
	testmode.OnlyLong(t)
	command := peertest.Program(t, "cmd/raygo")
	for _, d := range drill.Chosen(t,
		"detached,3-peers,everything,silence,at-program",
		"laptop,2-peers,everything,silence,at-owner",
		"submitted,3-peers,everything,silence,at-program",
		"up-submitted,3-peers,tasks,actors,long-silence,at-program",
		"peer,2-peers,tasks,large,detached-actor,kill,at-follower",
		"peer,4-peers,detached-actor,restart-alone,at-bystander",
	) {
		t.Run(d.String(), func(t *testing.T) {
			if d.Network != "" {
				t.Skip("loopback is a flat network")
			}
			t.Parallel()
			d.Run(t, func(t *testing.T, f func(*testing.T, drill.Cluster)) {
				t.Run("cluster", func(t *testing.T) { f(t, newProcesses(t, command)) })
			})
		})
	}
}

// processes is a drill.Cluster on loopback. Its silences are freezes of peers, whose workers go on.
type processes struct {
	*peertest.Processes
	t       *testing.T
	command string
	flags   [][]string // of each peer
	byName  map[string]*peertest.Process
	frozen  []string
	// recordings is the registry for the recordings of the cores.
	recordings string
}

func newProcesses(t *testing.T, command string) *processes {
	c := &processes{t: t, command: command, byName: map[string]*peertest.Process{}, recordings: drill.RecordingDir(t)}
	c.Processes = peertest.Cluster(t, 0, peertest.Options{
		CPUs: 4, Args: []string{"--grace-period", grace.String()}, Each: func(i int) []string { return c.flags[i] },
	})
	return c
}

func (c *processes) Grace() time.Duration  { return grace }
func (c *processes) ID(name string) string { return c.byName[name].Ready.ID }
func (c *processes) Kill(name string)      { c.byName[name].Kill() }
func (c *processes) Crash(name string)     { c.Kill(name) }

func (c *processes) Drain(name string) error { c.byName[name].Drain(); return nil }

func (c *processes) Start(name string, kind drill.Kind) {
	switch {
	case c.byName[name] != nil:
		c.byName[name].Start()
	case kind == drill.Client:
		c.byName[name] = c.Bridge()
	case kind == drill.Transient:
		c.add(name, "--transient", "--num-cpus", "0")
	default:
		c.add(name)
	}
}

func (c *processes) add(name string, flags ...string) {
	c.flags = append(c.flags, append(flags, "--record", filepath.Join(c.recordings, name)))
	c.byName[name] = c.Add()
}

func (c *processes) socket(name string) string { return "unix://" + c.byName[name].Ready.Socket }

func (c *processes) Address(name string) raygo.InitOption { return raygo.Address(c.socket(name)) }

func (c *processes) Dialer(name string) drill.Dial {
	socket := c.byName[name].Ready.Socket
	return func(context.Context) (*ipc.Conn, error) {
		conn, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: socket})
		if err != nil {
			return nil, err
		}
		return ipc.NewConn(conn, 0), nil
	}
}

func (c *processes) Ask(name string, q ipc.Query, into any) error {
	return c.byName[name].Asked(&q, into)
}

func (c *processes) Submit(name string, p drill.Program) error {
	program, _ := json.Marshal(p)
	out, err := exec.Command(c.command, "submit", "--address", c.socket(name), "--restarts", fmt.Sprint(p.Retries),
		"./testdata/script", string(program)).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func (c *processes) Silence(groups ...[]string) {
	c.frozen = slices.Concat(groups...)
	for _, name := range c.frozen {
		c.byName[name].Pause()
	}
}

func (c *processes) Heal() {
	for _, name := range c.frozen {
		c.byName[name].Resume()
	}
}

func (c *processes) Reject(...[]string) { c.t.Skip("loopback has no firewall") }
func (c *processes) StartCutOff(string) { c.Reject() }
func (c *processes) CutPower(string)    { c.t.Skip("the page cache outlives a process") }
func (c *processes) SyncLogs()          { c.CutPower("") }

func (c *processes) FillDisk(string) func() {
	c.t.Skip("the peers have no disks of their own")
	return nil
}

func (c *processes) BreakLink(string, string) func() {
	c.t.Skip("one link cannot be broken on loopback")
	return nil
}
