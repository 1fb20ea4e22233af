package raygo_test

import (
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

// Each part of the core can be read alone in an hour.
func TestThePartsOfTheCoreAreSmall(t *testing.T) {
	const maxMethods, maxLines = 60, 4000
	for _, part := range core(t) {
		p, lines, methods := typed(t, part.ImportPath), 0, map[string]int{}
		for _, f := range p.files {
			lines += p.fset.File(f.Pos()).LineCount()
			for _, d := range f.Decls {
				if fn, ok := d.(*ast.FuncDecl); ok && fn.Recv != nil {
					methods[strings.TrimPrefix(types.ExprString(fn.Recv.List[0].Type), "*")]++
				}
			}
		}
		if lines > maxLines {
			t.Errorf("%s has %d lines, more than %d: find the second part in it", part.ImportPath, lines, maxLines)
		}
		for name, n := range methods {
			if n > maxMethods {
				t.Errorf("%s.%s has %d methods, more than %d", part.ImportPath, name, n, maxMethods)
			}
		}
	}
}
