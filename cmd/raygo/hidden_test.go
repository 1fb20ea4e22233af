//go:build slow

package main

import (
	"bufio"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/fleet"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/node"
)

// A task can read neither the keys of a throwaway cluster nor the program of raygo run.
func TestATaskReadsNothingOfTheCommands(t *testing.T) {
	if r := launch.Probe(t.Context()); !r.Namespaces {
		t.Skipf("this machine lacks the tier: %v", r.Missing)
	}
	dir := home(t)
	tmp := filepath.Join(dir, "tmp")
	t.Setenv("XDG_RUNTIME_DIR", filepath.Join(dir, "run")) // it is hidden as a whole, so tmp must not be in it
	if err := os.Mkdir(filepath.Join(dir, "run"), 0o700); err != nil {
		t.Fatal(err)
	}
	f, err := fleet.Start(t.Context(), fleet.Options{Peers: 1, CPUs: 1, Store: 64 << 20})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Stop() }()
	run := raygoRun(t, "", "wait")
	stdout, err := run.StdoutPipe()
	if err == nil {
		err = run.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = run.Process.Signal(syscall.SIGTERM); _ = run.Wait() }()
	if line, err := bufio.NewReader(stdout).ReadString('\n'); line != "waiting\n" {
		t.Fatalf("the program said %q: %v", line, err)
	}

	// This peer finds no notes, like a job that began before the others.
	t.Setenv("XDG_DATA_HOME", filepath.Join(dir, "other"))
	n, err := node.New(node.Config{
		Isolation: string(launch.TierNamespaces), CPUs: 1, HTTP: "off", ObjectStoreMemory: 64 << 20,
		Listen: []string{"/ip4/127.0.0.1/tcp/0"},
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- n.Run(ctx, func(node.Ready) { close(ready) }) }()
	select {
	case <-ready:
		defer func() { stop(); <-ended }()
	case err := <-ended:
		stop()
		t.Fatal(err)
	}
	open := filepath.Join(tmp, "open")
	if err := os.WriteFile(open, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	find := exec.CommandContext(ctx, "raygo", "exec", "--as", "text", "--", "find {} -type f -size +0", ":::", tmp)
	find.Stderr = t.Output()
	if out, err := find.Output(); err != nil || strings.TrimSpace(string(out)) != open {
		t.Errorf("a task should find only %s: %v\n%s", open, err, out)
	}
}
