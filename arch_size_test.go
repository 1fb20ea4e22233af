package raygo_test

import "testing"

// Each part of the core can be read alone in an hour.
func TestThePartsOfTheCoreAreSmall(t *testing.T) {
	const maxLines = 4000
	for _, part := range core(t) {
		p, lines := typed(t, part.ImportPath), 0
		for _, f := range p.files {
			lines += p.fset.File(f.Pos()).LineCount()
		}
		if lines > maxLines {
			t.Errorf("%s has %d lines, more than %d: find the second part in it", part.ImportPath, lines, maxLines)
		}
	}
}
