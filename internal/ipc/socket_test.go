package ipc

import (
	"path/filepath"
	"strings"
	"testing"
)

func TestAMissingRuntimeDirectoryIsNotUsed(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("XDG_RUNTIME_DIR", dir)
	if got := DefaultSocket(); got != filepath.Join(dir, "raygo", "peer.sock") {
		t.Errorf("with the directory, the socket is %s", got)
	}
	t.Setenv("XDG_RUNTIME_DIR", filepath.Join(dir, "missing"))
	if got := DefaultSocket(); !strings.HasPrefix(got, "/tmp/raygo-") {
		t.Errorf("without it, the socket is %s", got)
	}
}
