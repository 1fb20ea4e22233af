//go:build slow

package examples

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
)

func TestJoinOutlivesAPeer(t *testing.T) {
	binary, dir := build(t, "join"), t.TempDir()
	execute(t, binary, "-generate", "3000000", dir) // 107 MB, of which more than 48 MB are shuffled
	want, _ := execute(t, binary, "-plain", dir)
	cluster := peertest.Cluster(t, 3, peertest.Options{Args: []string{"--object-store-memory", "8MiB"}})
	home, victim := cluster.Peer(0), cluster.Peer(2)

	// An empty table in a named pipe holds the joins back until the peer is dead.
	gate := filepath.Join(dir, "orders-last.csv")
	if out, err := exec.Command("mkfifo", gate).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	pipe, err := os.OpenFile(gate, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer pipe.Close()

	var got strings.Builder
	cmd := exec.CommandContext(t.Context(), binary, dir)
	cmd.Env = append(without(os.Environ(), "RAYGO_"), "RAYGO_ADDRESS=unix://"+home.Ready.Socket)
	cmd.Stdout, cmd.Stderr = &got, t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	finished := func() (all []ipc.TaskRow) {
		var tasks ipc.Rows[ipc.TaskRow]
		home.Ask(&ipc.Query{Op: ipc.QueryTasks, Filters: []string{"state=FINISHED"}, Limit: 1000}, &tasks)
		return tasks.Rows
	}
	peertest.Eventually(t, "another peer has the only copy of some pieces", func() bool {
		for _, task := range finished() {
			for i, id := range cluster.IDs() {
				if i > 0 && task.PeerID == id && task.FuncName == "main.readOrders" {
					victim = cluster.Peer(i)
					return true
				}
			}
		}
		return false
	})
	victim.Kill()
	empty := filepath.Join(dir, "empty")
	if err := errors.Join(os.WriteFile(empty, nil, 0o644), os.Rename(empty, gate), pipe.Close()); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil || got.String() != want || strings.Count(want, "\n") != 6 {
		t.Errorf("%v; the result is\n%swant\n%s", err, &got, want)
	}
}

// BenchmarkJoin compares the CPU time of the driver, its embedded peer and the workers with that of
// the same job in plain Go.
func BenchmarkJoin(b *testing.B) {
	binary, dir := build(b, "join"), b.TempDir()
	execute(b, binary, "-generate", "10000000", dir)
	var plain, distributed time.Duration
	for b.Loop() {
		want, cpu := execute(b, binary, "-plain", dir)
		plain += cpu
		got, cpu := execute(b, binary, dir)
		distributed += cpu
		if got != want {
			b.Fatalf("the result is\n%swant\n%s", got, want)
		}
	}
	b.ReportMetric(plain.Seconds()/float64(b.N), "plain-cpu-s")
	b.ReportMetric(distributed.Seconds()/float64(b.N), "raygo-cpu-s")
	b.ReportMetric(distributed.Seconds()/plain.Seconds(), "raygo/plain")
}
