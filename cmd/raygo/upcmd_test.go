package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/up"
	"github.com/raygo/raygo/cmd/raygo/internal/upcmd"
)

// .ci/slurm tests these commands on Slurm and sshd.

func TestUpRefusesWhatItCannotDo(t *testing.T) {
	t.Setenv("XDG_DATA_HOME", t.TempDir())
	t.Setenv("PATH", t.TempDir())
	for args, want := range map[string]string{
		"":                          "no cluster",
		"--max 3":                   "where machines come from",
		"--ssh a --slurm":           "where machines come from",
		"--ssh a b":                 "commas",
		"--ssh a,,b":                "not a host",
		"--ssh=-p22":                "not a host",
		"--ssh a,a":                 "twice",
		"--ssh a,b --min 3":         "names 2",
		"--add true":                "both",
		"--slurm --min 3 --max 2":   "min <= max",
		"--slurm --min 0":           "at least 1",
		"--slurm --idle-timeout 0s": "at least 1s",
		"--slurm -- -N 4":           "one node",
	} {
		var out strings.Builder
		code := run(t.Context(), strings.Fields("up "+args), &out, &out)
		if code != cli.ExitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("raygo up %s: exit code %d, and no %q in: %s", args, code, want, &out)
		}
	}
}

func TestOnlySeveralTasksOfSrunMakeACluster(t *testing.T) {
	for variables, want := range map[string]bool{
		"":                                     false,
		"JOB_ID=7 NTASKS=4 PROCID=0":           false, // a batch script
		"STEP_NUM_TASKS=1 PROCID=0":            false,
		"STEP_NUM_TASKS=4 PROCID=1 PTY_PORT=9": true,
		"STEP_NUM_TASKS=4 PROCID=3":            true,
	} {
		env := map[string]string{}
		for v := range strings.FieldsSeq(variables) {
			name, value, _ := strings.Cut(v, "=")
			env["SLURM_"+name] = value
		}
		if step := up.FindStep(func(name string) string { return env[name] }); (step != nil) != want {
			t.Errorf("with %q the step is %+v", variables, step)
		}
	}
}

func TestAClusterThatIsOutOfReachIsNamed(t *testing.T) {
	t.Setenv("XDG_DATA_HOME", t.TempDir())
	here, err := up.Here()
	if err != nil {
		t.Fatal(err)
	}
	other := filepath.Join(filepath.Dir(string(here)), "another-login-node")
	const state = `{"version": 1, "config": {"command": "raygo up --ssh a"}}`
	os.MkdirAll(other, 0o700)
	os.WriteFile(filepath.Join(other, "state.json"), []byte(state), 0o600)
	var out strings.Builder
	code := run(t.Context(), []string{"down"}, &out, &out)
	if code != cli.ExitFailed || !strings.Contains(out.String(), "another-login-node") {
		t.Errorf("raygo down beside another machine's cluster: exit code %d: %s", code, &out)
	}
	os.Rename(other, string(here))
	if advice := upcmd.NoPeerAdvice(); !strings.Contains(advice, "run: raygo up --ssh a") {
		t.Errorf("after the scaler's end: %s", advice)
	}
}
