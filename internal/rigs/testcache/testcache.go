// Package testcache keeps go test from reporting a cached pass after a program that the test builds has changed.
//
// A cached result depends on the test's executable, and on the files that the test process itself opens or stats. It
// does not depend on what a child process reads, such as go build. Importing the program's packages is not enough,
// because the linker drops the code that the test never calls.
package testcache

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// sources is a template for go list. It prints the inputs of each package of the main module, one on a line. The
// folder is among them because its time changes when a file is added.
const sources = `{{if and .Module .Module.Main}}{{.Module.GoMod}}
{{.Dir}}
{{range .GoFiles}}{{$.Dir}}/{{.}}
{{end}}{{range .SFiles}}{{$.Dir}}/{{.}}
{{end}}{{range .EmbedFiles}}{{$.Dir}}/{{.}}
{{end}}{{end}}`

// DependOn makes the result of the running tests depend on the sources of pkg and of the packages that it imports.
// Call it from a test: go test does not record what TestMain does before m.Run.
func DependOn(pkg string) error {
	var stderr strings.Builder
	list := exec.Command("go", "list", "-deps", "-f", sources, pkg)
	list.Stderr = &stderr
	paths, err := list.Output()
	if err != nil {
		return fmt.Errorf("list the sources of %s: %w\n%s", pkg, err, &stderr)
	}
	for path := range strings.Lines(string(paths)) {
		if _, err := os.Stat(strings.TrimSuffix(path, "\n")); err != nil {
			return fmt.Errorf("record the sources of %s: %w", pkg, err)
		}
	}
	return nil
}
