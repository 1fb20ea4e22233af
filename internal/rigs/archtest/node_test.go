package archtest

import (
	"os"
	"strings"
	"testing"
)

// nodeDoc has the layers of the packages below node, in two lists.
const nodeDoc = "node/doc.go"

// A nodeLayer is a family, or one part. It may import the layers whose height is at most its own.
type nodeLayer struct {
	name   string
	height int
}

// listUnder returns the lines of the indented list that follows a heading of a package comment.
func listUnder(t *testing.T, doc, heading string) (lines []string) {
	t.Helper()
	_, section, _ := strings.Cut(doc, "// # "+heading+"\n")
	section, _, _ = strings.Cut(section, "// # ")
	for line := range strings.Lines(section) {
		if row, ok := strings.CutPrefix(line, "//\t"); ok {
			lines = append(lines, row)
		}
	}
	if len(lines) == 0 {
		t.Fatalf("%s has no list under the heading %q", nodeDoc, heading)
	}
	return lines
}

// nodeLayers reads the layer of each package from nodeDoc. The keys are paths within the module.
func nodeLayers(t *testing.T) map[string]nodeLayer {
	t.Helper()
	doc, err := os.ReadFile(nodeDoc)
	if err != nil {
		t.Fatal(err)
	}
	layerOf := map[string]nodeLayer{}
	var current nodeLayer
	for _, row := range listUnder(t, string(doc), "The families") {
		members := strings.Fields(row)
		if !strings.HasPrefix(row, " ") { // else the row continues the one above
			current, members = nodeLayer{"the family " + members[0], current.height + 1}, members[1:]
		}
		for _, member := range members {
			if !strings.HasPrefix(member, "internal/") {
				member = "node/internal/" + member
			}
			layerOf[member] = current
		}
	}
	for _, row := range listUnder(t, string(doc), "The parts") {
		part := strings.Fields(row)[0]
		current = nodeLayer{"the part " + part, current.height + 1}
		layerOf["node/internal/"+part] = current
	}
	return layerOf
}

func TestPackagesBelowNodeKeepToTheirLayers(t *testing.T) {
	t.Chdir(moduleRoot)
	layerOf := nodeLayers(t)
	for path := range layerOf {
		if _, err := os.Stat(path); err != nil {
			t.Errorf("%s names a package that is gone: %v", nodeDoc, err)
		}
	}
	// A package that is not listed, such as internal/process/launch/cell, belongs to the listed one above it.
	find := func(path string) (nodeLayer, bool) {
		for listed, l := range layerOf {
			if matches([]string{listed + "/..."}, path) {
				return l, true
			}
		}
		return nodeLayer{}, false
	}
	for _, p := range packages(t) {
		if p.short() == "node" || p.short() == "internal/transcript" || !matches(peerPackages, p.short()) {
			continue
		}
		own, ok := find(p.short())
		if !ok {
			t.Errorf("package %s is neither a part nor in a family: add it to a list in %s", p.short(), nodeDoc)
			continue
		}
		for _, imported := range p.Imports {
			path := strings.TrimPrefix(imported, module+"/")
			if theirs, ok := find(path); ok && theirs.height > own.height {
				t.Errorf("package %s imports %s, but %s may not use %s: see %s",
					p.short(), path, own.name, theirs.name, nodeDoc)
			}
		}
	}
}
