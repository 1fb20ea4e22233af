package launch

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMissingLibrariesAreBlamedOnCgo(t *testing.T) {
	programOf := func(content []byte) *Program {
		path := filepath.Join(t.TempDir(), "program")
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = f.Close() })
		return newProgram(f, path)
	}
	shell, _ := os.ReadFile("/bin/sh")
	loader := programOf(shell).loader()
	if loader == "" {
		t.Skip("/bin/sh is not a dynamically linked ELF file")
	}
	foreign := bytes.Replace(shell, []byte(loader), []byte(strings.ToUpper(loader)), 1)
	const tooOld = "/lib64/libc.so.6: version `GLIBC_2.34' not found"
	for name, c := range map[string]struct {
		content []byte
		report  string
		blamed  bool
	}{
		"no loader":   {foreign, "no such file or directory", true},
		"older glibc": {shell, tooOld, true},
		"own failure": {shell, "config.yaml: no such file or directory", false},
		"cut short":   {shell[:70], tooOld, false},
	} {
		if err := programOf(c.content).CheckLibraries(c.report); (err != nil) != c.blamed {
			t.Errorf("%s: %v", name, err)
		}
	}
}
