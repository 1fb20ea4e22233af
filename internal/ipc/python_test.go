package ipc

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

const pythonNumbersFile = "testdata/python-numbers.txt"

// The Python package writes frame types, codes and CBOR keys as numbers. A wrong one gives no
// error: the peer skips a field that it does not know. So this test compares the two sources.
func TestPythonHasGosNumbers(t *testing.T) {
	inGo := goNumbers(t, "ipc", ".")
	maps.Copy(inGo, goNumbers(t, "model", "../model"))
	for module, goNames := range sharedNumbers(t) {
		inPython := pythonNumbers(t, module)
		sharedLines := map[int]bool{}
		for name, goName := range goNames {
			got, found := inPython[name]
			want, known := inGo[folded(goName)]
			sharedLines[got.line] = true
			switch {
			case !found:
				t.Errorf("%s.py has no number %s: update %s", module, name, pythonNumbersFile)
			case strings.HasSuffix(goName, "-"):
			case !known:
				t.Errorf("Go has no %s for %s of %s.py: update %s", goName, name, module, pythonNumbersFile)
			case got.value != want:
				t.Errorf("%s.py:%d: %s is %s, but Go's %s is %s", module, got.line, name, got.value, goName, want)
			}
		}
		for name, n := range inPython {
			if sharedLines[n.line] && goNames[name] == "" {
				t.Errorf("%s.py:%d: %s is not checked: add it to %s", module, n.line, name, pythonNumbersFile)
			}
		}
	}
}

// folded is a name without its case and its underscores.
func folded(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "")) }

func linesOf(t *testing.T, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return strings.Split(string(text), "\n")
}

// sharedNumbers returns the Go name of each listed Python constant, by module.
func sharedNumbers(t *testing.T) map[string]map[string]string {
	t.Helper()
	modules := map[string]map[string]string{}
	for _, line := range linesOf(t, pythonNumbersFile) {
		words := strings.Fields(line)
		if len(words) < 3 || words[0] == "#" {
			continue
		}
		module, prefix := words[0], words[1]
		if modules[module] == nil {
			modules[module] = map[string]string{}
		}
		for _, word := range words[2:] {
			name, goName, differs := strings.Cut(word, "=")
			if !differs {
				goName = name
			}
			modules[module][name] = prefix + goName
		}
	}
	return modules
}

// goNumbers returns a package's constants and the CBOR keys of its structs, by their folded names.
// It loads no imports, which keeps it fast. A constant that needs one has the value "unknown".
func goNumbers(t *testing.T, name, dir string) map[string]string {
	t.Helper()
	paths, _ := filepath.Glob(filepath.Join(dir, "*.go"))
	fset := token.NewFileSet()
	var files []*ast.File
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(fset, path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	config := types.Config{IgnoreFuncBodies: true, Error: func(error) {}}
	pkg, _ := config.Check(name, fset, files, nil)
	numbers := map[string]string{}
	for _, id := range pkg.Scope().Names() {
		object := pkg.Scope().Lookup(id)
		if c, ok := object.(*types.Const); ok {
			numbers[folded(name+"."+id)] = c.Val().ExactString()
		} else if s, ok := object.Type().Underlying().(*types.Struct); ok && object.Exported() {
			for i := range s.NumFields() {
				key, _, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("cbor"), ",")
				numbers[folded(name+"."+id+"."+s.Field(i).Name())] = key
			}
		}
	}
	return numbers
}

type pythonNumber struct {
	value string
	line  int
}

var (
	pythonAssignment = regexp.MustCompile(`^([A-Z_0-9]+(?:, [A-Z_0-9]+)*) = ([^#]+)`)
	pythonRange      = regexp.MustCompile(`^range\((?:(\d+), )?\d+\)`)
)

// pythonNumbers returns the constants that a module sets to a range or to plain arithmetic.
func pythonNumbers(t *testing.T, module string) map[string]pythonNumber {
	t.Helper()
	numbers := map[string]pythonNumber{}
	for at, line := range linesOf(t, "../../sdk/python/src/raygo/"+module+".py") {
		assignment := pythonAssignment.FindStringSubmatch(line)
		if assignment == nil {
			continue
		}
		names, values := strings.Split(assignment[1], ", "), strings.Split(assignment[2], ", ")
		if bounds := pythonRange.FindStringSubmatch(assignment[2]); bounds != nil {
			first, _ := strconv.Atoi(bounds[1]) // without a start, it is 0
			values = nil
			for i := range names {
				values = append(values, strconv.Itoa(first+i))
			}
		}
		for i := range min(len(names), len(values)) {
			result, err := types.Eval(token.NewFileSet(), nil, token.NoPos, values[i])
			if err == nil && result.Value != nil {
				numbers[names[i]] = pythonNumber{result.Value.ExactString(), at + 1}
			}
		}
	}
	return numbers
}
