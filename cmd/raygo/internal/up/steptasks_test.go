package up

import (
	"os"
	"strconv"
	"testing"
	"testing/fstest"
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
