//go:build slow

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// A peer that has nothing to do leaves the machine alone: it is not how long it runs
// that counts here, which depends on the machine, but how often it is woken. Other work on
// the machine can only add to that, so the best of some seconds counts.
func TestAPeerWithNothingToDoIsHardlyWoken(t *testing.T) {
	home(t)
	p := startReady(t, "--num-cpus", "2")
	least := 0
	for range int(testTimeout/time.Second) - 5 {
		before := sleeps(t, p.Process.Pid)
		time.Sleep(time.Second) // what is counted is what happens in a second
		if n := sleeps(t, p.Process.Pid) - before; least == 0 || n < least {
			least = n
		}
		if least < 70 {
			return
		}
	}
	t.Errorf("the threads of an idle peer go to sleep %d times a second", least)
}

// sleeps is how often the threads of a process have gone to sleep so far.
func sleeps(t *testing.T, pid int) (n int) {
	t.Helper()
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", pid))
	if err != nil || len(files) == 0 {
		t.Fatalf("the threads of process %d: %v", pid, err)
	}
	for _, f := range files {
		b, _ := os.ReadFile(f) // a thread may have ended
		_, rest, _ := strings.Cut(string(b), "\nvoluntary_ctxt_switches:")
		k := 0
		_, _ = fmt.Sscan(rest, &k)
		n += k
	}
	return n
}
