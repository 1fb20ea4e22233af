package bundle

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// never has the patterns of what stays behind in any case.
var never = []string{".git/", "__pycache__/", ".venv/", "venv/"}

// GoSources is the pattern that keeps a Go program's sources out of its working directory. Otherwise each edit would
// have the whole directory uploaded again.
const GoSources = "*.go"

// pattern is one line as gitignore(5) describes it.
type pattern struct {
	// dir is where it applies.
	dir string
	// parts has a pattern for each element of a path, or "**" for any number of them.
	parts    []string
	dirsOnly bool
	// rule names the line for the user. It is empty if the line is negated.
	rule string
	// ofRayignore says that the line is in a .rayignore.
	ofRayignore bool
}

// ranges rewrites Git's character classes for path.Match, which negates with ^ and wants a literal - escaped.
var ranges = strings.NewReplacer(`\-`, `\-`, "[!-", `[^\-`, "[^-", `[^\-`, "[!", "[^", "[-", `[\-`, "-]", `\-]`)

// patterns is a list in which the last match counts.
type patterns []pattern

// with returns these patterns and more, which apply below dir. source says where they come from.
func (all patterns) with(dir string, lines []string, source string) patterns {
	all = slices.Clip(all)
	for _, line := range lines {
		line = strings.TrimRight(line, "\t\r\n")
		if !strings.HasSuffix(line, `\ `) {
			line = strings.TrimRight(line, " \t")
		}
		if line == "" || line[0] == '#' {
			continue
		}
		p := pattern{dir: dir, ofRayignore: filepath.Base(source) == ".rayignore"}
		text, negated := strings.CutPrefix(line, "!")
		if !negated {
			p.rule = fmt.Sprintf("%s has the pattern %q", source, line)
		}
		text, p.dirsOnly = strings.CutSuffix(text, "/")
		if !strings.Contains(text, "/") {
			text = "**/" + text
		}
		if strings.HasSuffix(text, "/**") { // it matches what is inside, and not the directory itself
			text += "/*"
		}
		p.parts = strings.Split(ranges.Replace(strings.TrimPrefix(text, "/")), "/")
		all = append(all, p)
	}
	return all
}

// withFilesOf adds the patterns in the .gitignore and .rayignore of a directory below top.
func (all patterns) withFilesOf(top, dir string) (patterns, error) {
	names := []string{".gitignore", ".rayignore"}
	if os.Getenv("RAY_RUNTIME_ENV_IGNORE_GITIGNORE") == "1" {
		names = names[1:]
	}
	for _, name := range names {
		file := filepath.Join(top, dir, name)
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		all = all.with(dir, strings.Split(strings.TrimPrefix(string(text), "\ufeff"), "\n"), file)
	}
	return all, nil
}

// match returns the pattern that counts for a path, or the zero one. The directories above it were not left out.
// Inside a directory that a .rayignore names with !, the patterns of earlier files do not count.
func (all patterns) match(name string, isDir bool) pattern {
	var included *pattern
	for _, p := range slices.Backward(all) {
		if included != nil && (p.dir != included.dir || !p.ofRayignore) {
			break
		}
		elements := strings.Split(strings.TrimPrefix(name, p.dir+"/"), "/")
		if (isDir || !p.dirsOnly) && matches(p.parts, elements) {
			return p
		}
		if p.ofRayignore && p.rule == "" && matches(slices.Concat(p.parts, []string{"**", "*"}), elements) {
			included = &p
		}
	}
	return pattern{}
}

func matches(parts, elements []string) bool {
	switch {
	case len(parts) == 0 || len(elements) == 0:
		return len(parts) == len(elements)
	case parts[0] == "**":
		return matches(parts[1:], elements) || matches(parts, elements[1:])
	}
	fits, _ := path.Match(parts[0], elements[0]) // as in Git, a malformed pattern matches nothing
	return fits && matches(parts[1:], elements[1:])
}
