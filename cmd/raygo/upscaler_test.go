//go:build slow

package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/up"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
)

// The machines of this test are processes on loopback. A file stands for the bill of each.
func TestMachinesAreRemovedAfterTheAutoscalerHasDied(t *testing.T) {
	testmode.OnlyLong(t)
	dir := home(t)
	t.Setenv("PATH", filepath.Dir(peertest.Command(t))+":"+os.Getenv("PATH"))
	start := []string{
		"up", "--min=1", "--idle-timeout=3s", "--listen=127.0.0.1:0", "--peer-flag=--listen=127.0.0.1:0",
		"--peer-flag=--num-cpus=1", "--peer-flag=--http=off",
		`--add=touch $RAYGO_MACHINE.bill; sh "$RAYGO_SCRIPT" &`, "--remove=rm -f $RAYGO_MACHINE.bill",
	}
	raygo := func(args ...string) (string, error) {
		cmd := exec.Command("raygo", args...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	must := func(args ...string) {
		t.Helper()
		if out, err := raygo(args...); err != nil {
			t.Fatalf("raygo %s: %v: %s", args[0], err, out)
		}
	}
	bills := func() int {
		found, _ := filepath.Glob(filepath.Join(dir, "*.bill"))
		return len(found)
	}
	folder, err := up.Here()
	if err != nil {
		t.Fatal(err)
	}
	killAutoscaler := func() *up.State {
		t.Helper()
		s, err := folder.Load()
		if err != nil || syscall.Kill(s.PID, syscall.SIGKILL) != nil {
			t.Fatalf("there is no scaler: %v", err)
		}
		peertest.Eventually(t, "the scaler is dead", func() bool { return !folder.Scaling(s) })
		return s
	}
	t.Cleanup(func() { must("down") })

	must(start...)
	peertest.Eventually(t, "the cleaner has joined", func() bool {
		var links struct{ Rows []struct{ Links []any } }
		_ = json.Unmarshal([]byte(succeeds(t, "list", "nodes", "--format", "json")), &links)
		time.Sleep(50 * time.Millisecond)
		return len(links.Rows) == 2 && len(links.Rows[0].Links) == 2 && len(links.Rows[1].Links) == 2
	})
	killAutoscaler()
	if out, err := raygo("up", "--slurm"); err == nil || !strings.Contains(out, "--idle-timeout=3s") {
		t.Errorf("another cluster was not refused with the command for this one: %v: %s", err, out)
	}
	peertest.Eventually(t, "the idle machine is removed", func() bool { return bills() == 0 })

	must(start...)
	if again := killAutoscaler(); bills() != 1 || !strings.HasSuffix(again.Machines[0].Name, "-2") {
		t.Errorf("the new scaler has %d bills for %+v", bills(), again.Machines)
	}
	must("down")
	if bills() != 0 {
		t.Error("raygo down has left a machine")
	}
}
