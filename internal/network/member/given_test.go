package member

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestAKeyAsItIsMountedOrSaved(t *testing.T) {
	file := filepath.Join(t.TempDir(), "key")
	a, err := NewAuthority()
	if err != nil {
		t.Fatal(err)
	}
	err = a.Save(file)
	b, unread := os.ReadFile(file)
	if err := errors.Join(err, unread, os.WriteFile(file, append([]byte("\ufeff"), b...), 0o600)); err != nil {
		t.Fatal(err)
	}
	for mode, want := range map[os.FileMode]string{0o400: "", 0o644: "warning", 0o440: "warning", 0o666: "error"} {
		if err := os.Chmod(file, mode); err != nil {
			t.Fatal(err)
		}
		back, warning, err := LoadGivenAuthority(file)
		if (err != nil) != (want == "error") || (warning != "") != (want == "warning") ||
			err == nil && back.ClusterID() != a.ClusterID() {
			t.Errorf("mode %v: want %q, got %q, %v", mode, want, warning, err)
		}
	}
}
