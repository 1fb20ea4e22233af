package raygo

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// A task may return any error of this package, and errors.Is must find it in the caller.
func TestEverySentinelOfThePackageIsRegistered(t *testing.T) {
	declared := regexp.MustCompile(`(?m)^(?:\t|var )(Err[A-Z]\w*) += `)
	files, _ := filepath.Glob("*.go")
	found := 0
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		text, _ := os.ReadFile(file)
		for _, m := range declared.FindAllStringSubmatch(string(text), -1) {
			found++
			if causes.byName["raygo."+m[1]] == nil {
				t.Errorf("%s of %s is not registered in cause.go", m[1], file)
			}
		}
	}
	if found == 0 {
		t.Error("no sentinel was found in the source")
	}
}
