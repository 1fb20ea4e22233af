package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// source is one parsed file.
type source struct {
	pkg  *pkg
	path string // relative to the module's root
	text []byte
	file *ast.File
	test bool
}

// sources parses every file of the module.
func sources(t *testing.T) (*token.FileSet, []source) {
	t.Helper()
	if parsed.all != nil {
		return parsed.fset, parsed.all
	}
	fset := token.NewFileSet()
	root, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	var all []source
	for _, p := range packages(t) {
		for _, name := range slices.Concat(p.GoFiles, p.TestGoFiles, p.XTestGoFiles) {
			s := source{pkg: p, test: strings.HasSuffix(name, "_test.go")}
			if s.path, err = filepath.Rel(root, filepath.Join(p.Dir, name)); err != nil {
				t.Fatal(err)
			}
			if s.text, err = os.ReadFile(s.path); err != nil {
				t.Fatal(err)
			}
			s.file, err = parser.ParseFile(fset, s.path, s.text, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, s)
		}
	}
	parsed.fset = fset
	parsed.all = all
	return fset, all
}

// parsed keeps the result of sources for the next test.
var parsed struct {
	fset *token.FileSet
	all  []source
}

func TestEveryPackageHasAComment(t *testing.T) {
	t.Chdir(moduleRoot)
	_, all := sources(t)
	docs := map[*pkg]string{}
	for _, s := range all {
		if s.test {
			continue
		}
		if _, ok := docs[s.pkg]; !ok {
			docs[s.pkg] = ""
		}
		if s.file.Doc != nil {
			docs[s.pkg] = s.file.Doc.Text()
		}
	}
	for p, doc := range docs {
		first, _, _ := strings.Cut(strings.ReplaceAll(doc, "\n", " "), ". ")
		name := p.Name
		if name == "main" {
			name = filepath.Base(p.ImportPath)
		}
		if !strings.HasPrefix(first, "Package "+name) && !strings.HasPrefix(first, "Command "+name) {
			t.Errorf("package %s has no package comment: begin it with 'Package %s' or 'Command %s'",
				p.short(), name, name)
		}
	}
}

// stable are the packages that programs may import.
var stable = []string{"sdk", "sdk/p2p", "sdk/otelraygo", "sdk/lint", "simnet"}

// components are the top-level packages that show the architecture.
var components = []string{"node", "dht", "gossip", "objects", "sched"}

func TestOtherPackagesAreInternal(t *testing.T) {
	t.Chdir(moduleRoot)
	for _, p := range packages(t) {
		path := p.short()
		importable := p.Name != "main" && !strings.Contains("/"+path+"/", "/internal/")
		if importable && !slices.Contains(stable, path) && !slices.Contains(components, path) {
			t.Errorf("programs can import package %s: move it under a folder named internal", path)
		}
	}
}

// obvious are methods whose meaning an interface of the standard library gives.
var obvious = []string{
	"Error", "String", "Unwrap", "Is", "Len", "Less", "Swap", "Push", "Pop", "Write", "Read", "Close", "MarshalCBOR",
	"UnmarshalCBOR", "MarshalText", "UnmarshalText", "Set", "Type",
}

func TestExportedNamesAreDocumented(t *testing.T) {
	t.Chdir(moduleRoot)
	fset, all := sources(t)
	for _, s := range all {
		if s.test {
			continue
		}
		missing := func(n *ast.Ident) {
			t.Errorf("%s: exported %s has no doc comment: say what it is, beginning with its name",
				fset.Position(n.Pos()), n.Name)
		}
		for _, d := range s.file.Decls {
			switch d := d.(type) {
			case *ast.FuncDecl:
				if d.Doc == nil && d.Name.IsExported() && exportedReceiver(d) {
					missing(d.Name)
				}
			case *ast.GenDecl:
				undocumented(d, missing)
			}
		}
	}
}

// exportedReceiver reports whether a function is visible: not a method of a
// type that is not, nor one that everybody knows.
func exportedReceiver(f *ast.FuncDecl) bool {
	if f.Recv == nil {
		return true
	}
	if slices.Contains(obvious, f.Name.Name) {
		return false
	}
	visible := false
	ast.Inspect(f.Recv.List[0].Type, func(n ast.Node) bool {
		id, ok := n.(*ast.Ident)
		if ok && !visible {
			visible = id.IsExported()
			return false
		}
		return !ok
	})
	return visible
}

// undocumented reports the exported names of a declaration that have neither a
// comment of their own, nor one at their line's end, nor one for their group.
func undocumented(d *ast.GenDecl, missing func(*ast.Ident)) {
	for _, spec := range d.Specs {
		switch spec := spec.(type) {
		case *ast.TypeSpec:
			if spec.Name.IsExported() && d.Doc == nil && spec.Doc == nil {
				missing(spec.Name)
			}
		case *ast.ValueSpec:
			for _, n := range spec.Names {
				if n.IsExported() && d.Doc == nil && spec.Doc == nil && spec.Comment == nil {
					missing(n)
				}
			}
		}
	}
}

// vague are names of packages that say nothing of what is in them.
var vague = []string{"util", "utils", "common", "types", "manager", "helper", "helpers", "misc", "base", "shared"}

func TestPackagesAreNamedForWhatTheyOwn(t *testing.T) {
	t.Chdir(moduleRoot)
	for _, p := range packages(t) {
		if name := filepath.Base(p.ImportPath); slices.Contains(vague, name) {
			t.Errorf("package %s: %q says nothing of what is in it: name it for the one thing it owns", p.short(), name)
		}
	}
}
