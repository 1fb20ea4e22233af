//go:build slow

package compat

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/rigs/peertest"
)

// patience is far more than any step here takes. The longest is the restart of a submitted program.
const patience = 6 * time.Minute

// A machine runs the checkout's commands and programs in the directories that a release has left.
type machine struct {
	home    string // $XDG_DATA_HOME
	runtime string // $XDG_RUNTIME_DIR

	// ready is what its peer has printed.
	ready struct {
		ID    string
		Addrs []string
	}
}

func (r release) machine(t *testing.T, name string) *machine {
	t.Helper()
	m := &machine{home: r.path(name), runtime: r.path(name + ".run")}
	if err := os.Mkdir(m.runtime, 0o700); err != nil {
		t.Fatal(err)
	}
	return m
}

func (m *machine) command(ctx context.Context, program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, program, args...)
	source, _ := filepath.Abs("../../../sdk/python/src") // It fails only without a working directory.
	inherited := slices.DeleteFunc(os.Environ(), func(kv string) bool { return strings.HasPrefix(kv, "RAYGO_") })
	cmd.Env = append(inherited, "XDG_DATA_HOME="+m.home, "XDG_RUNTIME_DIR="+m.runtime)
	if program == *python { // Peers do not get it, so stored jobs must bring their own package.
		cmd.Env = append(cmd.Env, "PYTHONPATH="+source)
	}
	return cmd
}

// output runs a program at the machine's peer, and returns what it prints.
func (m *machine) output(program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cmd := m.command(ctx, program, args...)
	cmd.Env = append(cmd.Env, "RAYGO_ADDRESS=unix://"+filepath.Join(m.runtime, "raygo/peer.sock"))
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w\n%s%s", filepath.Base(program), strings.Join(args, " "), err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

func (m *machine) run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := m.output(program, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func (m *machine) raygo(t *testing.T, args ...string) string {
	t.Helper()
	return m.run(t, peertest.Program(t, "cmd/raygo"), args...)
}

func (m *machine) goProgram(t *testing.T, args ...string) string {
	t.Helper()
	return m.run(t, peertest.Program(t, "internal/rigs/compat/testdata/program"), args...)
}

func (m *machine) pythonProgram(t *testing.T, command string) string {
	t.Helper()
	return m.run(t, *python, "testdata/program.py", command)
}

// start starts the machine's peer, which runs until the test ends.
func (m *machine) start(t *testing.T, flags ...string) {
	t.Helper()
	flags = append(flags, "--num-cpus", "1", "--log-level", "warn", "--python", *python)
	if os.Getuid() == 0 {
		flags = append(flags, "--isolation", "namespaces") // the interpreter may be root's own
	}
	cmd := m.command(t.Context(), peertest.Program(t, "cmd/raygo-peer"), flags...)
	cmd.SysProcAttr = platform.TiedToParent(syscall.SIGKILL)
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { cmd.Wait() })
	if err := json.NewDecoder(out).Decode(&m.ready); err != nil {
		t.Fatalf("%v did not become ready: %v", cmd.Args, err)
	}
}

// startCluster starts both peers of a release's cluster, and waits until they have met.
func startCluster(t *testing.T, r release) (first, second *machine) {
	t.Helper()
	first, second = r.machine(t, "first"), r.machine(t, "second")
	first.start(t, "--config", r.path("peer.yaml"), "--cluster-key", r.path("key"))
	// Whether the stored certificate would still do depends on today's date.
	if err := os.Remove(r.path("second/raygo/keys/cluster/certificate")); err != nil {
		t.Fatal(err)
	}
	second.start(t, "--join", first.raygo(t, "cluster", "token"), "--resources", "thawed=2")
	for _, m := range []*machine{first, second} {
		eventually(t, "the peers see each other", func() bool {
			alive := m.raygo(t, "list", "nodes", "--filter", "state=ALIVE", "--format", "json")
			return decode[struct{ Total int }](t, alive).Total == 2
		})
	}
	return first, second
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for !holds() {
		if time.Now().After(deadline) {
			t.Fatalf("gave up waiting until %s", what)
		}
		time.Sleep(200 * time.Millisecond)
	}
}
