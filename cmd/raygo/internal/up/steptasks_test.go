package up

import (
	"net"
	"os"
	"strconv"
	"testing"
	"testing/fstest"
	"time"
)

func TestInheritedVariablesMakeNoStep(t *testing.T) {
	for name, tt := range map[string]struct {
		task, step, terminal string
		once                 bool
	}{
		"typed in the shell of srun --pty": {"0", "0", "34816", true},
		"under srun in that shell":         {"0", "1", "0", false},
		"in a batch job from that shell":   {"0", "batch", "0", true},
		"started by srun --pty itself":     {strconv.Itoa(os.Getpid()), "0", "34816", false},
	} {
		env := map[string]string{"SLURM_PTY_PORT": "9", "SLURM_TASK_PID": tt.task}
		proc := fstest.MapFS{
			"self/stat":       {Data: []byte("9 (raygo) S 8 9 8 " + tt.terminal)},
			tt.task + "/stat": {Data: []byte("8 (a) b) S 5 8 8 0")},
			"5/cmdline":       {Data: []byte("slurmstepd: [7." + tt.step + "]")},
		}
		if runsOnce(func(name string) string { return env[name] }, proc) != tt.once {
			t.Errorf("%s: want that it runs once to be %v", name, tt.once)
		}
	}
}

// With WaitTime, Slurm ends a step soon after the first of its tasks has ended.
func TestASurplusTaskStaysAsLongAsItsNodesFirst(t *testing.T) {
	dir, err := os.MkdirTemp("", "rg") // a socket's path must be short
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	t.Setenv("XDG_RUNTIME_DIR", dir)
	step, ended := &Step{Name: "7.0"}, make(chan struct{})
	first, err := step.HoldSurplus()
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	go func() {
		defer close(ended)
		step.Idle(t.Context())
	}()
	surplus, err := first.(net.Listener).Accept()
	if err != nil {
		t.Fatal(err)
	}
	select {
	case <-ended:
		t.Error("it has ended before the first")
	case <-time.After(50 * time.Millisecond):
	}
	surplus.Close()
	<-ended
}
