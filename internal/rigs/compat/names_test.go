//go:build slow

package compat

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/raygo/raygo"

// stable are the packages that programs may import. The root is here for the types that sdk
// takes from it.
var stable = []string{"", "/sdk", "/sdk/p2p", "/sdk/otelraygo", "/sdk/lint", "/simnet"}

func TestStablePackagesOnlyGrow(t *testing.T) {
	needsNeighbour(t) // which has passed this test against the one before
	find := []string{"go", "tool", "-modfile=.ci/tools.mod", "-n", "apidiff"}
	apidiff := strings.TrimSpace(invocation{dir: checkout.tree, args: find}.run(t))
	for _, path := range stable {
		exports := filepath.Join(t.TempDir(), "exports")
		invocation{dir: release.tree, args: []string{apidiff, "-w", exports, module + path}}.run(t)
		compare := []string{apidiff, "-incompatible", exports, module + path}
		breaks := invocation{dir: checkout.tree, args: compare}.run(t)
		if breaks != "" {
			t.Errorf("%s breaks programs:\n%s", module+path, breaks)
		}
	}
}

func TestImportPathsStay(t *testing.T) {
	paths := func(v version) []string {
		all := strings.Fields(invocation{dir: v.tree, args: []string{"go", "list", "./..."}}.run(t))
		return slices.DeleteFunc(all, func(path string) bool {
			return strings.Contains(path+"/", "/internal/")
		})
	}
	kept(t, "package", paths(release), paths(checkout))
}

var flagLine = regexp.MustCompile(`(?m)^ +(?:(-\w), )?(--[\w-]+)`)

// usage lists a command, its flags and, with theirs, the commands below it.
func usage(t *testing.T, v version, words ...string) []string {
	t.Helper()
	ask := func(args ...string) string {
		return invocation{args: append([]string{v.command(words[0])}, args...)}.run(t)
	}
	name := strings.Join(words, " ")
	all := []string{name}
	help := ask(append(slices.Clone(words[1:]), "--help")...)
	for _, m := range flagLine.FindAllStringSubmatch(help, -1) {
		all = append(all, name+" "+m[2])
		if m[1] != "" {
			all = append(all, name+" "+m[1])
		}
	}
	if !strings.Contains(help, name+" [command]") {
		return all
	}
	for line := range strings.Lines(ask(slices.Concat([]string{"__complete"}, words[1:], []string{""})...)) {
		child, _, isCommand := strings.Cut(line, "\t")
		if isCommand && child != "help" {
			all = append(all, usage(t, v, append(slices.Clone(words), child)...)...)
		}
	}
	return all
}

func TestCommandsAndFlagsStay(t *testing.T) {
	for _, name := range []string{"raygo", "raygo-peer"} {
		kept(t, "command or flag", usage(t, release, name), usage(t, checkout, name))
	}
}

func TestPythonNamesStay(t *testing.T) {
	needsPython(t)
	list := []string{*python, "-B", "testdata/names.py"}
	released := invocation{env: []string{release.pythonPath()}, args: list}.run(t)
	present := invocation{env: []string{checkout.pythonPath()}, stdin: released, args: list}.run(t)
	kept(t, "Python name", strings.Fields(released), strings.Fields(present))
}
