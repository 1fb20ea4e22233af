package archtest

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// namesProc matches a path in /proc outside of a comment, also one that is relative to the root.
var namesProc = regexp.MustCompile(`(?m)^(?:[^/#\n]|/[^/\n])*?(?:["'\x60]proc/|["'\x60 ]/proc\b(?:/|["'\x60])).*`)

// mayNameProc are the ends of the paths of Linux's files.
var mayNameProc = []string{
	"_linux.go", "_platform/__init__.py", "_platform/_linux.py", "_platform/_procfs.py",
	"cmd/raygo/internal/provider/ssh.go", // its scripts run on hosts, which have Linux
}

// The compiler finds a call that macOS lacks, but not a file.
func TestOnlyLinuxsFilesNameProc(t *testing.T) {
	t.Chdir(moduleRoot)
	allowed := 0
	err := filepath.WalkDir(".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (d.Name() == "testdata" || (path != "." && d.Name()[0] == '.')) {
			return fs.SkipDir
		}
		isGo := strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, "_test.go")
		isPython := strings.HasSuffix(path, ".py") && strings.HasPrefix(path, "sdk/python/src/")
		if !isGo && !isPython {
			return nil
		}
		text, err := os.ReadFile(path)
		if bytes.Contains(text, []byte("os.Executable(")) && !strings.HasPrefix(path, "internal/platform/") {
			t.Errorf("%s: os.Executable reads /proc, which the portable tests hide: use platform.Executable", path)
		}
		for _, line := range namesProc.FindAll(text, -1) {
			if slices.ContainsFunc(mayNameProc, func(end string) bool { return strings.HasSuffix(path, end) }) {
				allowed++
			} else {
				t.Errorf("%s: %s\nmacOS has no /proc: ask internal/platform, or raygo._platform", path, line)
			}
		}
		return err
	})
	if err != nil || allowed == 0 {
		t.Errorf("%d uses were found in Linux's files: %v", allowed, err)
	}
}
