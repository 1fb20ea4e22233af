package bundle

import (
	"context"
	"os/exec"
	"path"
	"strings"
)

// MayHaveSecrets begins the rule for a file such as .env.
const MayHaveSecrets = "it may have secrets, and Git does not track it"

// ListUnnamed is List for a directory that the user has not asked to upload, and so has not checked for secrets. What
// Git ignores for any reason stays behind. What is hidden, or in a hidden directory, is sent only if Git tracks it.
// A .rayignore overrules all that. Python's _env/_unnamed.py has the same rules.
func ListUnnamed(ctx context.Context, dir string, excludes ...string) (*Listing, error) {
	lsFiles := func(flags ...string) []string {
		args := append([]string{"-C", dir, "ls-files", "-z"}, flags...)
		out, _ := exec.CommandContext(ctx, "git", args...).Output() // outside a repository it lists nothing
		return strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 })
	}
	view := gitView{}
	for _, name := range lsFiles("--others", "--exclude-standard", "--ignored", "--directory") {
		name = path.Clean(name)
		view[name] = ignoredByGit
		delete(view, path.Dir(name)) // Git first lists a directory of which it only ignores all content
	}
	mark := func(state gitState, names []string) {
		for _, name := range names {
			for name = path.Clean(name); name != "."; name = path.Dir(name) {
				view[name] = state
			}
		}
	}
	mark(untracked, lsFiles("--others", "--exclude-standard"))
	mark(tracked, lsFiles("--cached"))
	return list(dir, excludes, view)
}

// gitView has the paths that Git knows.
type gitView map[string]gitState

type gitState uint8

const (
	unknownToGit gitState = iota
	ignoredByGit
	untracked
	tracked
)

// rule says why a path stays behind, or returns "". byPattern is what the directory's .gitignore files say.
func (v gitView) rule(name string, isDir bool, byPattern string) string {
	switch state, base := v[name], path.Base(name); {
	case state == tracked:
		return ""
	case byPattern != "" && state != untracked:
		return byPattern
	case base == ".python-version": // `uv run` and pyenv choose the interpreter by it
		return ""
	case state == ignoredByGit:
		return "Git ignores it"
	case !isDir && (base == ".env" || strings.HasPrefix(base, ".env.")):
		return MayHaveSecrets
	case strings.HasPrefix(base, ".") || v.isInHidden(name):
		return "it is hidden, and Git does not track it"
	}
	return ""
}

// isInHidden reports whether a path is in a hidden directory that has tracked files. Any other hidden directory is
// entered only because a .rayignore asks for it.
func (v gitView) isInHidden(name string) bool {
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		if v[dir] == tracked && strings.HasPrefix(path.Base(dir), ".") {
			return true
		}
	}
	return false
}
