package archtest

import (
	"encoding/json"
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"
)

var mutantCount = flag.Int("mutants", 0, "break the core in so many ways, and see that its tests notice each")

const (
	mutantsFile = "sched/testdata/mutants.txtar"
	// mutantEnv names the mutant that is active. All are compiled in at once, since a build for each would
	// take longer than its tests.
	mutantEnv = "RAYGO_MUTANT"
)

// A mutant is one function of the core with a bug put in on purpose.
type mutant struct {
	name, file, pkgName string
	// detour is a statement that runs the changed body and returns, if the mutant is active.
	detour string
	// at is the offset in the file for the detour: the start of the function's body.
	at int
}

// TestMutants checks that every mutant fits the code. With -mutants N it runs the core's tests and
// then 300 worlds against N of them, taken evenly from the list.
func TestMutants(t *testing.T) {
	t.Chdir(moduleRoot)
	all := readMutants(t)
	n := min(*mutantCount, len(all))
	if n == 0 {
		return
	}
	core := mutate(t, all)
	for i := range n {
		m := all[i*len(all)/n]
		t.Run(m.name, func(t *testing.T) { t.Log("caught by", core.catcher(t, m)) })
	}
}

// readMutants fails for a mutant that does not fit the code any more.
func readMutants(t *testing.T) []mutant {
	t.Helper()
	list, err := txtar.ParseFile(mutantsFile)
	if err != nil {
		t.Fatal(err)
	}
	form := regexp.MustCompile(`^(\S+)\n- (.+)\n\+ ?(.*)\n+$`)
	var all []mutant
	for _, f := range list.Files {
		lines := form.FindStringSubmatch(string(f.Data))
		if lines == nil {
			t.Fatalf("%s: %q needs three lines: a file, - what goes, + what comes", mutantsFile, f.Name)
		}
		m, err := newMutant(f.Name, lines[1], lines[2], lines[3])
		if err != nil {
			t.Errorf("%v: fit %q in %s to it", err, f.Name, mutantsFile)
			continue
		}
		all = append(all, m)
	}
	return all
}

func newMutant(name, file, goes, comes string) (mutant, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return mutant{}, err
	}
	if n := strings.Count(string(text), goes); n != 1 {
		return mutant{}, fmt.Errorf("%s has %q %d times, not once", file, goes, n)
	}
	tree, err := parser.ParseFile(token.NewFileSet(), file, text, parser.SkipObjectResolution)
	if err != nil {
		return mutant{}, err
	}
	offset := func(p token.Pos) int { return int(p - tree.FileStart) }
	textOf := func(n ast.Node) string { return string(text[offset(n.Pos()):offset(n.End())]) }
	for _, decl := range tree.Decls {
		f, ok := decl.(*ast.FuncDecl)
		if !ok || !strings.Contains(textOf(f.Body), goes) {
			continue
		}
		body := strings.Replace(textOf(f.Body), goes, comes, 1)
		call := fmt.Sprintf("func() %s(); return", body)
		if f.Type.Results != nil {
			call = fmt.Sprintf("return func() %s %s()", textOf(f.Type.Results), body)
		}
		detour := fmt.Sprintf("if activeMutant == %q { %s };", name, call)
		at := offset(f.Body.Lbrace) + 1
		return mutant{name: name, file: file, pkgName: tree.Name.Name, detour: detour, at: at}, nil
	}
	return mutant{}, fmt.Errorf("%s has %q outside the body of a function", file, goes)
}

// A mutatedCore is the core with all mutants in it, as an overlay. The checkout is not changed.
type mutatedCore struct {
	// dir has the overlay's files, and the test programs that were built with it.
	dir, overlay string
	// tested are the folders of the core that have tests.
	tested []string
	// sound has the tests that are known to pass while no mutant is active.
	sound map[string]bool
}

func mutate(t *testing.T, all []mutant) *mutatedCore {
	t.Helper()
	texts := map[string][]byte{}
	lastFirst := slices.SortedFunc(slices.Values(all), func(a, b mutant) int { return b.at - a.at })
	for _, m := range lastFirst {
		if texts[m.file] == nil {
			text, err := os.ReadFile(m.file)
			if err != nil {
				t.Fatal(err)
			}
			texts[m.file] = text
		}
		texts[m.file] = slices.Insert(texts[m.file], m.at, []byte(m.detour)...)
		texts[filepath.Join(filepath.Dir(m.file), "activemutant.go")] = fmt.Appendf(nil,
			`package %s; import "os"; var activeMutant = os.Getenv(%q)`, m.pkgName, mutantEnv)
	}
	c := &mutatedCore{dir: t.TempDir(), sound: map[string]bool{}}
	replace := map[string]string{}
	for file, text := range texts {
		replace[file] = c.write(t, file, text)
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		t.Fatal(err)
	}
	c.overlay = c.write(t, "overlay.json", overlay)
	for _, p := range packages(t) {
		if inCore(p.ImportPath) && len(p.TestGoFiles)+len(p.XTestGoFiles) > 0 {
			c.tested = append(c.tested, p.short())
		}
	}
	return c
}

func (c *mutatedCore) path(name string) string {
	return filepath.Join(c.dir, strings.ReplaceAll(name, "/", "-"))
}

func (c *mutatedCore) write(t *testing.T, name string, text []byte) (path string) {
	t.Helper()
	path = c.path(name)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// A trial is one run of the tests in a folder.
type trial struct {
	folder string
	args   []string
}

// trials are those for a mutant, the cheapest and likeliest first.
func (c *mutatedCore) trials(m mutant) (all []trial) {
	folders := slices.Clone(c.tested)
	if i := slices.Index(folders, filepath.Dir(m.file)); i >= 0 {
		folders = slices.Concat(folders[i:i+1], folders[:i], folders[i+1:])
	}
	for _, args := range [][]string{{"-test.short"}, nil} {
		for _, folder := range folders {
			all = append(all, trial{folder, args})
		}
	}
	return append(all, trial{"internal/rigs/worlds", []string{"-test.run=^Test.*Worlds$", "-worlds=300"}})
}

var failedTest = regexp.MustCompile(`(?m)^--- FAIL: (\S+)`)

// catcher is the first test that fails with the mutant.
func (c *mutatedCore) catcher(t *testing.T, m mutant) string {
	t.Helper()
	for _, tr := range c.trials(m) {
		out, err := c.run(t, tr, m.name)
		if err == nil {
			continue
		}
		failed := failedTest.FindStringSubmatch(out)
		if failed == nil {
			t.Fatalf("no test of %s failed, but their program did: %v\n%s", tr.folder, err, out)
		}
		test := tr.folder + "." + failed[1]
		if !c.sound[test] {
			tr.args = append(slices.Clone(tr.args), "-test.run=^"+failed[1]+"$")
			if out, err := c.run(t, tr, ""); err != nil {
				t.Fatalf("%s fails without the mutant too: %v\n%s", test, err, out)
			}
			c.sound[test] = true
		}
		return test
	}
	t.Fatal("no test notices it: write one that does")
	return ""
}

// run ends at the first failure, and returns the output. Without -short, the tests have their full size.
func (c *mutatedCore) run(t *testing.T, tr trial, active string) (string, error) {
	t.Helper()
	program := c.path(tr.folder + ".test")
	if _, err := os.Stat(program); err != nil {
		build := exec.CommandContext(t.Context(),
			"go", "test", "-c", "-o", program, "-overlay", c.overlay, "-vet=off", "-ldflags=-s", "./"+tr.folder)
		if out, err := build.CombinedOutput(); err != nil {
			t.Fatalf("build the tests of %s with the mutants: %v\n%s", tr.folder, err, out)
		}
	}
	cmd := exec.CommandContext(t.Context(), program,
		append([]string{"-test.failfast", "-test.timeout=10m"}, tr.args...)...)
	cmd.Dir = tr.folder
	cmd.Env = append(os.Environ(), mutantEnv+"="+active, "RAYGO_LONG_TESTS=1", "GOGC=400",
		"RAPID_NOFAILFILE=true", "RAPID_SHRINKTIME=0s") // nobody reads the case that rapid has found
	out, err := cmd.CombinedOutput()
	return string(out), err
}
