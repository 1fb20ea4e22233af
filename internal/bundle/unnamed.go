package bundle

import (
	"context"
	"os/exec"
	"path"
	"strings"
)

// ListUnnamed is List for a directory that the user has not asked to upload, and so has not checked for secrets. What
// Git ignores for any reason stays behind, and a hidden file is sent only if Git would commit it. A .rayignore
// overrules both.
func ListUnnamed(ctx context.Context, dir string, excludes ...string) (*Listing, error) {
	lsFiles := func(flags ...string) []string {
		args := append([]string{"-C", dir, "ls-files", "-z", "--others", "--exclude-standard"}, flags...)
		out, _ := exec.CommandContext(ctx, "git", args...).Output() // outside a repository it lists nothing
		return strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 })
	}
	view := gitView{}
	for _, name := range lsFiles("--ignored", "--directory") {
		name = path.Clean(name)
		view[name] = false
		delete(view, path.Dir(name)) // Git first lists a directory of which it only ignores all content
	}
	for _, name := range lsFiles("--cached") {
		for name = path.Clean(name); name != "."; name = path.Dir(name) {
			view[name] = true
		}
	}
	return list(dir, excludes, view)
}

// gitView says of each path that Git knows whether it would commit it.
type gitView map[string]bool

// rule says why a path stays behind, or returns "". byPattern is what the directory's .gitignore files say.
func (v gitView) rule(name, byPattern string) string {
	switch commits, known := v[name]; {
	case commits:
		return ""
	case byPattern != "":
		return byPattern
	case known:
		return "Git ignores it"
	case strings.HasPrefix(path.Base(name), "."):
		return "it is hidden, and not in a Git repository"
	}
	return ""
}
