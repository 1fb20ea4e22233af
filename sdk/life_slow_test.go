//go:build slow

package raygo_test

import (
	"context"
	"errors"
	"os/exec"
	"syscall"
	"testing"
)

// behaviour 35
func TestMainEndsOnASignal(t *testing.T) {
	for _, what := range []string{"waits", "stuck"} {
		cmd, out, stderr := start(t, what)
		if _, err := out.ReadString('\n'); err != nil {
			t.Fatal(err, stderr)
		}
		defer context.AfterFunc(soon(t), func() { _ = cmd.Process.Kill() })()
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		err := cmd.Wait()
		var exit *exec.ExitError
		if !errors.As(err, &exit) || exit.ExitCode() != 130 {
			t.Fatalf("%s: %v, %q", what, err, stderr)
		}
	}
}
