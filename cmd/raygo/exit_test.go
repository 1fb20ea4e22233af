package main

import (
	"path/filepath"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
)

func TestExitCodes(t *testing.T) {
	t.Setenv("RAYGO_ADDRESS", "unix://"+filepath.Join(t.TempDir(), "none.sock"))
	for _, c := range []struct {
		args []string
		code int
	}{
		{[]string{"version"}, cli.ExitDone},
		{[]string{"frobnicate"}, cli.ExitUsage},
		{[]string{"list"}, cli.ExitUsage},
		{[]string{"list", "tasks", "--limit", "0"}, cli.ExitUsage},
		{[]string{"list", "tasks", "--filter", "x"}, cli.ExitUsage},
		{[]string{"status", "--no-such-flag"}, cli.ExitUsage},
		{[]string{"status", "--address", "peer"}, cli.ExitUsage},
		{[]string{"status"}, cli.ExitNoPeer},
		{[]string{"list", "jobs"}, cli.ExitNoPeer},
		{[]string{"timeline"}, cli.ExitNoPeer},
		{[]string{"explain", "00"}, cli.ExitNoPeer},
		{[]string{"cluster"}, cli.ExitUsage},
		{[]string{"cluster", "invite", "--role", "king"}, cli.ExitUsage},
		{[]string{"cluster", "revoke"}, cli.ExitUsage},
		{[]string{"cluster", "create", "/nowhere/key"}, cli.ExitFailed},
		{[]string{"cluster", "invite"}, cli.ExitNoPeer},
		{[]string{"cluster", "members"}, cli.ExitNoPeer},
		{[]string{"cluster", "revoke", "12D3KooW"}, cli.ExitNoPeer},
	} {
		if code, _, errOut := try(t, c.args...); code != c.code {
			t.Errorf("raygo %v: exit code %d, want %d: %s", c.args, code, c.code, errOut)
		}
	}
}
