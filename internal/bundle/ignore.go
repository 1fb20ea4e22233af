package bundle

import (
	"encoding/binary"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf16"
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

// characterClasses rewrites Git's character classes for path.Match, which negates with ^, and wants a dash escaped that
// stands for itself. Earlier pairs win.
var characterClasses = strings.NewReplacer(
	`\-`, `\-`, // escaped already
	"[!-", `[^\-`, // first in a negated class
	"[^-", `[^\-`,
	"[!", "[^",
	"[-", `[\-`, // first in a class
	"-]", `\-]`, // last in a class
)

// parsePattern reads a line that applies below dir. source says where it comes from. ok is false for a comment or an
// empty line.
func parsePattern(dir, line, source string) (p pattern, ok bool) {
	line = withoutTrailingSpace(line)
	if line == "" || line[0] == '#' {
		return pattern{}, false
	}
	p = pattern{dir: dir, ofRayignore: filepath.Base(source) == ".rayignore"}
	text, isNegated := strings.CutPrefix(line, "!")
	if !isNegated {
		p.rule = fmt.Sprintf("%s has the pattern %q", source, line)
	}
	text, p.dirsOnly = strings.CutSuffix(text, "/")
	if !strings.Contains(text, "/") { // a bare name matches at any depth
		text = "**/" + text
	}
	if strings.HasSuffix(text, "/**") { // it matches what is inside, and not the directory itself
		text += "/*"
	}
	text = characterClasses.Replace(strings.TrimPrefix(text, "/"))
	p.parts = strings.Split(text, "/")
	return p, true
}

// withoutTrailingSpace trims a line, except for a final space that is escaped.
func withoutTrailingSpace(line string) string {
	line = strings.TrimRight(line, "\t\r\n")
	if strings.HasSuffix(line, `\ `) {
		return line
	}
	return strings.TrimRight(line, " \t")
}

// elementsOf splits a path below the pattern's directory.
func (p *pattern) elementsOf(name string) []string {
	return strings.Split(strings.TrimPrefix(name, p.dir+"/"), "/")
}

// names reports whether the pattern matches a path itself.
func (p *pattern) names(name string, isDir bool) bool {
	return (isDir || !p.dirsOnly) && matches(p.parts, p.elementsOf(name))
}

// takesBack reports whether the line is a negated one of a .rayignore, and names a directory above a path.
func (p *pattern) takesBack(name string) bool {
	isNegated := p.rule == ""
	return p.ofRayignore && isNegated && matches(slices.Concat(p.parts, []string{"**", "*"}), p.elementsOf(name))
}

// patterns is a list in which the last match counts.
type patterns []pattern

// with returns these patterns and more, which apply below dir. source says where they come from.
func (all patterns) with(dir string, lines []string, source string) patterns {
	all = slices.Clip(all) // the lists of sibling directories must not share what is appended
	for _, line := range lines {
		if p, ok := parsePattern(dir, line, source); ok {
			all = append(all, p)
		}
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
		data, err := os.ReadFile(file)
		if err != nil {
			return nil, err
		}
		lines := strings.FieldsFunc(textOf(data), func(r rune) bool { return r == '\r' || r == '\n' })
		all = all.with(dir, lines, file)
	}
	return all, nil
}

// textOf decodes an ignore file. It is UTF-8, unless it begins with the mark of UTF-16, as PowerShell's do.
func textOf(data []byte) string {
	const mark = '\ufeff'
	for _, order := range []binary.ByteOrder{binary.LittleEndian, binary.BigEndian} {
		if len(data) < 2 || order.Uint16(data) != mark {
			continue
		}
		var units []uint16
		for i := 2; i+1 < len(data); i += 2 {
			units = append(units, order.Uint16(data[i:]))
		}
		return string(utf16.Decode(units))
	}
	return strings.TrimPrefix(string(data), string(mark))
}

// match returns the pattern that counts for a path, or the zero one. The directories above it were not left out.
// Inside a directory that a .rayignore names with !, the patterns of earlier files do not count.
func (all patterns) match(name string, isDir bool) pattern {
	var takenBackBy *pattern
	for _, p := range slices.Backward(all) {
		if takenBackBy != nil && (p.dir != takenBackBy.dir || !p.ofRayignore) {
			break // this is an earlier file
		}
		if p.names(name, isDir) {
			return p
		}
		if p.takesBack(name) {
			takenBackBy = &p
		}
	}
	return pattern{}
}

// matches reports whether the parts of a pattern match all elements of a path.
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
