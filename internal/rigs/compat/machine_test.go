//go:build slow

package compat

import (
	"bufio"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/platform"
)

// A machine is a user's directories, and the peer that runs in them, of either version.
type machine struct {
	t    *testing.T
	home string
	of   version
	peer *exec.Cmd

	ready struct {
		ID    string
		Addrs []string
	}
}

func newMachine(t *testing.T, v version) *machine {
	t.Helper()
	home, err := os.MkdirTemp("", "rc") // short: it is part of a socket's path
	if err != nil {
		t.Fatal(err)
	}
	m := &machine{t: t, home: home, of: v}
	t.Cleanup(func() {
		if m.peer != nil {
			m.kill()
		}
		os.RemoveAll(home)
	})
	return m
}

func (m *machine) path(name string) string { return filepath.Join(m.home, name) }

func (m *machine) invoke(args ...string) invocation {
	return invocation{args: args, env: []string{
		"XDG_RUNTIME_DIR=" + m.home, "XDG_DATA_HOME=" + m.home, "RAYGO_ADDRESS=unix://" + m.path("raygo/peer.sock"),
		"PYTHONDONTWRITEBYTECODE=1", "PATH=" + m.of.bin + ":" + filepath.Dir(*python) + ":" + os.Getenv("PATH"),
	}}
}

func (m *machine) raygo(args ...string) string {
	m.t.Helper()
	return m.invoke(append([]string{m.of.command("raygo")}, args...)...).run(m.t)
}

// json runs a command of raygo's and decodes what it prints.
func (m *machine) json(into any, args ...string) {
	m.t.Helper()
	out := m.raygo(append(slices.Clone(args), "--format", "json")...)
	if err := json.Unmarshal([]byte(out), into); err != nil {
		m.t.Fatalf("raygo %v: %v\n%s", args, err, out)
	}
}

// driver runs the Go program that was built against the release.
func (m *machine) driver(args ...string) string {
	m.t.Helper()
	return m.invoke(append([]string{release.command("driver")}, args...)...).run(m.t)
}

func (m *machine) start(flags ...string) {
	m.t.Helper()
	args := []string{m.of.command("raygo-peer"), "--data-dir", m.path("data"), "--num-cpus", "1", "--log-level", "warn"}
	if *python != "" {
		args = append(args, "--python", *python)
	}
	if os.Getuid() == 0 {
		args = append(args, "--isolation", "namespaces") // the interpreter may be root's own
	}
	cmd := m.invoke(append(args, flags...)...).command(context.Background())
	cmd.SysProcAttr = platform.TiedToParent(syscall.SIGKILL)
	cmd.Stderr = m.t.Output()
	out, err := cmd.StdoutPipe()
	if err != nil {
		m.t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		m.t.Fatal(err)
	}
	m.peer = cmd
	if err := json.NewDecoder(bufio.NewReader(out)).Decode(&m.ready); err != nil {
		m.t.Fatalf("%v did not become ready: %v", cmd.Args, err)
	}
}

func (m *machine) stop() {
	m.t.Helper()
	m.peer.Process.Signal(syscall.SIGTERM)
	err := m.peer.Wait()
	m.peer = nil
	if err != nil {
		m.t.Fatalf("the peer ended with: %v", err)
	}
}

func (m *machine) kill() {
	m.peer.Process.Kill()
	m.peer.Wait()
	m.peer = nil
}

// meet waits until each of the machines sees all of them alive.
func meet(t *testing.T, all ...*machine) {
	t.Helper()
	for _, m := range all {
		eventually(t, "the peers see each other", func() bool {
			var nodes struct{ Total int }
			m.json(&nodes, "list", "nodes", "--filter", "state=ALIVE")
			return nodes.Total == len(all)
		})
	}
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	deadline := time.Now().Add(2 * time.Minute)
	for !holds() {
		if time.Now().After(deadline) {
			t.Fatalf("gave up waiting until %s", what)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

func equal(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n%s\nwant:\n%s", what, got, want)
	}
}
