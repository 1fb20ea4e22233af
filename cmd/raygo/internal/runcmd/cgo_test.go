package runcmd

import (
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"
)

func TestCgoIsOffUnlessAProgramNeedsIt(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only programs for Linux are linked statically")
	}
	t.Chdir(t.TempDir())
	t.Setenv("CGO_ENABLED", "")
	for name, imports := range map[string]string{"pure.go": `_ "os/user"`, "c.go": `"C"`} {
		if err := os.WriteFile(name, []byte("package main\nimport "+imports+"\nfunc main() {}\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	static := func(file string, flags ...string) bool {
		return slices.Contains((&building{flags: flags}).cgoSettings(t.Context(), file), "CGO_ENABLED=0")
	}
	if pure, c, race := static("pure.go"), static("c.go"), static("pure.go", "-race"); !pure || c || race {
		t.Errorf("static: pure Go %t, with C %t, with the race detector %t", pure, c, race)
	}
	t.Setenv("CGO_ENABLED", "1")
	if static("pure.go") {
		t.Error("the user's CGO_ENABLED was overridden")
	}

	var notes strings.Builder
	b := &building{notes: &notes}
	b.crossSettings(t.Context(), "c.go", "linux", "arm64")
	if !strings.Contains(notes.String(), "uses cgo") {
		t.Errorf("a cross-build without a C compiler said %q", &notes)
	}
	t.Setenv("CC_FOR_linux_arm64", "cross-cc")
	if env := b.crossSettings(t.Context(), "c.go", "linux", "arm64"); !slices.Contains(env, "CC=cross-cc") {
		t.Errorf("a cross-build with a C compiler has %v", env)
	}
}
