package behaviours

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var (
	runShell    = raygo.Func1(runShellFn)
	startServer = raygo.Func0(startServerFn)
	stillRuns   = raygo.Func1(stillRunsFn)
	writeRaw    = raygo.Func1(writeRawFn)
)

func runShellFn(ctx context.Context, line string) ([]byte, error) {
	return exec.CommandContext(ctx, "sh", "-c", line).Output()
}

func startServerFn(context.Context) (int, error) {
	server := exec.Command("sleep", "600")
	if err := server.Start(); err != nil {
		return 0, err
	}
	return server.Process.Pid, nil
}

func stillRunsFn(_ context.Context, pid int) (bool, error) {
	p, err := platform.LookUp(pid)
	return err == nil && !p.Exiting, nil
}

func writeRawFn(_ context.Context, b []byte) (int, error) { return os.Stdout.Write(b) }

func TestOutputOfAnyBytesComesBeforeTheResult(t *testing.T) {
	peertest.NeedsDriver(t, "it reads the driver's output")
	screen, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	stderr := os.Stderr
	os.Stderr = screen
	t.Cleanup(func() { os.Stderr = stderr; _ = screen.Close() })
	ctx := peertest.Start(t, node.Config{}).Driver()
	for written, want := range map[string]string{"no newline": "no newline\n", "caf\xe9 7\n": `caf\xe9 7`} {
		if _, err := raygo.Get(ctx, writeRaw.Remote(ctx, []byte(written))); err != nil {
			t.Fatal(err)
		}
		if shown, _ := os.ReadFile(screen.Name()); !strings.Contains(string(shown), want) {
			t.Errorf("%q was written, and the driver shows %q", written, shown)
		}
	}
}
