package workers

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/process/python"
)

// What errors about missing files and modules say, in Python, Go, C and the shell.
var (
	missingFile   = regexp.MustCompile(`(?i)no such file|not ?found|not exist|non-?existent|can(no|')t (open|find)`)
	missingModule = regexp.MustCompile(`No module named '?([\w.]+)|cannot import name '(\w+)' from '([\w.]+)'`)
	quotedOrWord  = regexp.MustCompile(`'[^' ][^']*'|"[^"]+"|[^\s:,'"()\[\]]+`)
)

// maxExplained is how many bytes of an error's end are searched.
const maxExplained = 4 << 10

// whyLeftBehind returns the rule that has kept a file from the job, if an error misses that file. Otherwise it
// returns "".
func (w *worker) whyLeftBehind(text string) string {
	var rules []ipc.LeftBehind
	if w.job.WorkingDir != "" {
		_ = ipc.Unmarshal(w.job.LeftBehind, &rules) // they only add to a message
	} else if w.job.Script != nil {
		_ = ipc.Unmarshal(w.job.Script.LeftBehind, &rules) // most jobs have none
	}
	if w.job.PythonCode != nil {
		rules = slices.Concat(w.job.PythonCode.LeftBehind, rules)
	}
	if why := ruleFor(rules, text[max(0, len(text)-maxExplained):]); why != "" {
		return why
	}
	return python.LeftBehind(text)
}

func ruleFor(rules []ipc.LeftBehind, text string) string {
	if len(rules) == 0 {
		return ""
	}
	for _, line := range slices.Backward(strings.Split(text, "\n")) {
		if !missingFile.MatchString(line) && !missingModule.MatchString(line) {
			continue
		}
		for _, rule := range rules {
			if name := missedIn(line, rule.Paths); name != "" {
				return fmt.Sprintf("%s was not sent with the job, because %s", name, rule.Rule)
			}
		}
	}
	return ""
}

// missedIn returns the file among paths that one line of an error misses, or "".
func missedIn(line string, paths []string) string {
	if m := missingModule.FindStringSubmatch(line); m != nil {
		module := path.Join(strings.ReplaceAll(m[1]+m[3], ".", "/"), m[2])
		for _, left := range paths { // sys.path may have any directory of the folder
			stem, _, _ := strings.Cut(path.Base(left), ".")
			isCode := slices.Contains([]string{"", ".py", ".so"}, path.Ext(left))
			if isCode && strings.HasSuffix(path.Join("/", path.Dir(left), stem), "/"+module) {
				return left
			}
		}
		return covered(module+".py", paths)
	}
	if !missingFile.MatchString(line) {
		return ""
	}
	for _, word := range quotedOrWord.FindAllString(line, -1) {
		name := strings.Trim(word, `'"`)
		for _, work := range []string{"/program/work/", "/run/work/"} {
			if _, below, ok := strings.Cut(name, work); ok {
				name = below
			}
		}
		if left := covered(path.Clean(name), paths); left != "" {
			return left
		}
	}
	return ""
}

// covered returns name, or the directory above it, that is among paths. It returns "" if none is.
func covered(name string, paths []string) string {
	for ; name != path.Dir(name); name = path.Dir(name) {
		for _, left := range paths {
			if fits, _ := path.Match(left, name); fits || left == name { // a name need not be a valid pattern
				return name
			}
		}
	}
	return ""
}
