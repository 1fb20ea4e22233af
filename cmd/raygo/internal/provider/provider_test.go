package provider

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSbatchArgumentsThatWouldHideJobsAreRefused(t *testing.T) {
	for args, ok := range map[string]bool{
		"--partition gpu --time 2:00:00": true, "-N1": true, "-N 1": true, "--nodes=1 -Aaccount": true,
		"-N3": false, "-N 3": false, "--nodes=2-4": false, "--nodes": false, "-Jmine": false, "--array=1-9": false,
	} {
		if err := CheckArgs(strings.Fields(args)); (err == nil) != ok {
			t.Errorf("%s: %v", args, err)
		}
	}
}

func TestQuotedTextStaysText(t *testing.T) {
	const text = "it's $HOME; `date` \"x\"\n*"
	if got, err := output(t.Context(), nil, "sh", "-c", "printf %s "+Quote(text)); got != text || err != nil {
		t.Errorf("the shell saw %q, %v", got, err)
	}
}

func TestCommandsGetTheNameAndTheScript(t *testing.T) {
	dir, m := t.TempDir(), Machine{Name: "m-1"}
	c := &Commands{
		AddCommand:    `sh >"$RAYGO_MACHINE" && "$RAYGO_SCRIPT" >>"$RAYGO_MACHINE"`,
		RemoveCommand: `echo over quota >&2; exit 3`, Dir: dir, Logs: dir,
	}
	if err := c.Add(t.Context(), m, "echo ran\n"); err != nil {
		t.Fatal(err)
	}
	if got, _ := os.ReadFile(filepath.Join(dir, m.Name)); string(got) != "ran\nran\n" {
		t.Errorf("the script printed %q", got)
	}
	if _, err := c.Remove(t.Context(), m); err == nil || !strings.Contains(err.Error(), "exit status 3: over quota") {
		t.Errorf("a command that fails gives %v", err)
	}
	if _, err := os.Stat(c.file(m, ".sh")); err == nil {
		t.Error("the script with its secret is still there")
	}
}
