package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
)

func TestClusterCreateWritesTheKeyThatItsFlagNames(t *testing.T) {
	home(t)
	file := filepath.Join(t.TempDir(), "wanted.key")
	code, _, errOut := try(t, "cluster", "create", "--cluster-key", file)
	if _, err := os.Stat(file); code != cli.ExitDone || errOut != "" || err != nil {
		t.Errorf("exit code %d, %q, %v", code, errOut, err)
	}
}

func TestNoFlagIsIgnoredInSilence(t *testing.T) {
	home(t)
	t.Chdir(t.TempDir())
	for _, c := range []struct {
		args, says string
		code       int
	}{
		{"cluster create a.key --cluster-key b.key", "--cluster-key has no effect", cli.ExitDone},
		{"cluster create c.key --join x", "--join has no effect on raygo cluster create", cli.ExitDone},
		{"version --format json", "--format has no effect on raygo version", cli.ExitDone},
		{"status --address local --join-file x", "--join-file has no effect with the address", cli.ExitNoPeer},
		{"metrics --format json", "--format has no effect without --access", cli.ExitNoPeer},
		{"down --address 127.0.0.1:1", "takes no --address", cli.ExitUsage},
		{"up --address 127.0.0.1:1", "takes no --address", cli.ExitUsage},
	} {
		if code, _, errOut := try(t, strings.Fields(c.args)...); code != c.code || !strings.Contains(errOut, c.says) {
			t.Errorf("raygo %s: exit code %d, %q", c.args, code, errOut)
		}
	}
	root, _ := newCommand(io.Discard, io.Discard)
	for name := range unusedBy {
		if cmd, _, err := root.Find(strings.Fields(name)); err != nil || cmd.CommandPath() != "raygo "+name {
			t.Errorf("there is no command %q", name)
		}
	}
}
