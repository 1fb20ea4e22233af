package python

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/platform"
)

// Interpreter is a Python on this machine.
type Interpreter struct {
	// Version is major.minor, with a "t" for a build without the global lock.
	Version string
	// Path is what to execute.
	Path string
	// Dirs are the directories that it reads: its installation, and its virtual environment.
	Dirs []string

	real string // Path without links
	// closed is set if jobs that run as a user of their own cannot read the interpreter.
	closed bool
	// isCallers is set if the program that calls the tasks runs with an interpreter at this path.
	isCallers bool
}

// ofSystem reports whether it came with the machine. Its path then says nothing about its packages,
// unlike that of a virtual environment or of conda's.
func (in *Interpreter) ofSystem() bool {
	return slices.Contains([]string{"/", "/usr", "/usr/local"}, prefix(in.Path))
}

// versioned matches the name of a Python's executable or library, from 3.10 on. The package needs
// 3.11, but a stored job of an earlier release brings its own SDK, which may run on 3.10.
var versioned = regexp.MustCompile(`^python(3\.[1-9][0-9]t?)$`)

// Look tells from its files what an interpreter is. It does not start it: that would slow the
// start of every peer, also where nobody uses Python.
func Look(path string) (Interpreter, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return Interpreter{}, err
	}
	real, err := filepath.EvalSymlinks(path)
	if err != nil {
		return Interpreter{}, err
	}
	in := Interpreter{Path: real, Dirs: []string{prefix(real)}, real: real}
	if cfg, err := os.ReadFile(filepath.Join(prefix(path), "pyvenv.cfg")); err == nil {
		in.Path, in.Dirs = path, append(in.Dirs, prefix(path))
		for line := range strings.Lines(string(cfg)) {
			if home, ok := strings.CutPrefix(line, "home = "); ok {
				in.Dirs = append(in.Dirs, filepath.Dir(strings.TrimSpace(home)))
			}
		}
	}
	// A launcher such as pyenv's has a Python's name, but no library beside it.
	name := filepath.Base(real)
	if name == "python" || name == "python3" {
		name = "python3.*"
	}
	// A free-threaded Python also has the usual name, but only a library that ends in t.
	for _, lib := range append(glob(prefix(real), "lib*", name), glob(prefix(real), "lib*", name+"t")...) {
		if m := versioned.FindStringSubmatch(filepath.Base(lib)); m != nil {
			in.Version = m[1]
			return in, nil
		}
	}
	return Interpreter{}, fmt.Errorf("%s is not Python 3.10 or later: pass the path in sys.executable", path)
}

// Find lists one interpreter for each version, ordered by version. These are the named ones, if
// any. Otherwise they are the first found beside this program (where the wheel puts it), on $PATH,
// and among those of pyenv, uv and conda. An interpreter counts only if usable holds for all its Dirs.
// If open does not hold for them, the next of that version for which it does is listed after it,
// for jobs that have a user of their own.
func Find(named []string, usable, open func(dir string) bool) ([]Interpreter, error) {
	paths := named
	if len(named) == 0 {
		paths = candidates()
	}
	var found []Interpreter
	for _, path := range paths {
		in, err := Look(path)
		if err == nil && !all(in.Dirs, usable) {
			err = closed(&in)
		}
		if err != nil && len(named) > 0 {
			return nil, err
		}
		in.closed = !all(in.Dirs, open)
		servesAsWell := func(o Interpreter) bool { return o.Version == in.Version && (in.closed || !o.closed) }
		if err == nil && !slices.ContainsFunc(found, servesAsWell) {
			found = append(found, in)
		}
	}
	slices.SortStableFunc(found, func(a, b Interpreter) int { return cmp.Compare(a.Version, b.Version) })
	return found, nil
}

func candidates() []string {
	var dirs, paths []string
	if self, err := platform.Executable(); err == nil {
		dirs = append(dirs, filepath.Dir(self))
	}
	dirs = append(dirs, filepath.SplitList(os.Getenv("PATH"))...)
	if home, err := os.UserHomeDir(); err == nil {
		dirs = append(dirs, glob(cmp.Or(os.Getenv("PYENV_ROOT"), home+"/.pyenv"), "versions/*/bin")...)
		dirs = append(dirs,
			glob(cmp.Or(os.Getenv("UV_PYTHON_INSTALL_DIR"), home+"/.local/share/uv/python"), "*/bin")...)
		environments, _ := os.ReadFile(home + "/.conda/environments.txt") // none without conda or mamba
		for line := range strings.Lines(string(environments)) {
			dirs = append(dirs, filepath.Join(strings.TrimSpace(line), "bin"))
		}
	}
	for _, dir := range dirs {
		if filepath.IsAbs(dir) {
			paths = append(paths, glob(dir, "python3*")...)
		}
	}
	// Most are older Pythons and tools like python3-config. A look at each would slow the peer's start.
	return slices.DeleteFunc(paths, func(path string) bool {
		name := filepath.Base(path)
		return name != "python3" && !versioned.MatchString(name)
	})
}

// Versions are the versions of the interpreters.
func Versions(list []Interpreter) []string {
	var versions []string
	for _, in := range list {
		versions = append(versions, in.Version)
	}
	return slices.Compact(versions)
}

// closed returns the error for an interpreter that the users of jobs cannot read.
func closed(in *Interpreter) error {
	return fmt.Errorf("tasks run as other users, who cannot read %s: use a Python in a directory that is open "+
		"to all, such as /opt, or start the peer with --isolation namespaces", in.Path)
}

// prefix is P of P/bin/python.
func prefix(executable string) string { return filepath.Dir(filepath.Dir(executable)) }

// glob lists the paths below dir that match a pattern, given in parts. Any character in dir stands
// for itself.
func glob(dir string, parts ...string) []string {
	literal := strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(dir)
	paths, _ := filepath.Glob(filepath.Join(literal, filepath.Join(parts...))) // the patterns are well-formed
	return paths
}

func all(dirs []string, holds func(string) bool) bool {
	return !slices.ContainsFunc(dirs, func(d string) bool { return !holds(d) })
}
