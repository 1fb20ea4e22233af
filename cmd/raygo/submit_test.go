package main

import (
	"strings"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
)

func TestSubmitRefusesFlagsThatMakeNoSense(t *testing.T) {
	for _, flag := range []string{
		"--num-cpus=-1", "--num-cpus=NaN", "--num-gpus=1.5", "--memory=1,5GB", "--resources=CPU=1", "--metadata=x",
		"--stop-timeout=2h", "--label-selector=(", "--tags=x", "--runtime-env=[]", "--time-limit=-1s",
		"--name=" + strings.Repeat("x", ipc.MaxScript),
	} {
		if code, _, errOut := try(t, "submit", flag, "--", "true"); code != cli.ExitUsage {
			t.Errorf("%.30s: exit code %d: %s", flag, code, errOut)
		}
	}
}
