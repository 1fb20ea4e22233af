package testcache

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const dependentTest = `package testcache

import "testing"

func TestProgram(t *testing.T) {
	if err := DependOn("example/program"); err != nil {
		t.Fatal(err)
	}
}
`

const library = `package library

import _ "embed"

//go:embed page/index.html
var Page string
`

func TestAChangedProgramIsTestedAgain(t *testing.T) {
	if testing.Short() {
		t.Skip("it runs the go command")
	}
	source, err := os.ReadFile("testcache.go")
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	t.Setenv("GOFLAGS", "-buildvcs=false") // an inherited -count=1 would turn the cache off
	write(t, "go.mod", "module example\ngo 1.24\n")
	write(t, "testcache.go", string(source))
	write(t, "program_test.go", dependentTest)
	write(t, "program/main.go", "package main\nimport _ \"example/library\"\nfunc main() {}\n")
	write(t, "library/library.go", library)
	write(t, "library/page/index.html", "old")
	isCached(t) // fills the cache

	for _, change := range []struct {
		file, text string
		cached     bool
	}{
		{"library/library.go", library + "var Changed bool\n", false},
		{"library/page/index.html", "changed", false},
		{"library/added.go", "package library\n", false},
		{"unrelated/unrelated.go", "package unrelated\n", true},
	} {
		write(t, change.file, change.text)
		if got := isCached(t); got != change.cached {
			t.Errorf("after a change of %s: cached is %v, want %v", change.file, got, change.cached)
		}
	}
}

// isCached runs go test in the current folder, and reports whether the result came from the cache.
func isCached(t *testing.T) bool {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "test", "-vet=off", ".").CombinedOutput()
	if err != nil {
		t.Fatalf("go test: %v\n%s", err, out)
	}
	return strings.Contains(string(out), "(cached)")
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
