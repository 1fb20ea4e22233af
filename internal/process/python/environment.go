package python

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
)

// This file decides a worker's interpreter, its folders of packages and what Python adds to its variables. The worker
// only carries that out: see raygo/_boot.py.

// complete makes c the command of a Python worker, whose files are in place. It waits while packages are installed.
func (j *Job) complete(ctx context.Context, box Sandbox, c *Command, setup *setup, s *start) error {
	in, err := j.choose(ctx, box, setup.callers(), s.First[0])
	if err != nil {
		return err
	}
	c.Changed = map[string]string{}
	for name, value := range setup.Changed {
		c.Changed[name] = string(value)
	}
	c.Adjust = func(vars map[string]string) { j.adjust(vars, &in, setup, c.Dir) }
	if err := j.download(ctx, box, &in, setup, c, s); err != nil {
		return err
	}
	if err := j.addLayers(ctx, box, &in, setup, *c, s); err != nil {
		return err
	}
	file, err := s.write(box)
	if err != nil {
		return err
	}
	python := inWorkersProject(setup.Command)
	switch {
	case setup.Conda != nil:
		c.Args = []string{in.Path, "-I", filepath.Join(s.SDK, "raygo", "_conda.py"), file}
		python, err = j.conda(ctx, box, setup.Conda, *c)
	case len(python) == 0:
		python = []string{in.Path}
		// A command of the user's may be a profiler, which wants to start each process. Older packages lack the file.
		c.Forks = exists(filepath.Join(s.SDK, "raygo", "_worker", "_template.py"))
	}
	c.Args = slices.Concat(python, []string{filepath.Join(s.SDK, "raygo", "_boot.py"), file})
	return err
}

// namesPython reports whether the runtime_env says by itself which Python workers have.
func (s *setup) namesPython() bool { return len(s.Command) > 0 || s.Conda != nil }

// callers returns the environment to reproduce, which may be empty.
func (s *setup) callers() ipc.CallersPython {
	switch {
	case s.Caller == nil:
		return ipc.CallersPython{}
	case s.namesPython():
		return ipc.CallersPython{Version: s.Caller.Version}
	}
	return *s.Caller
}

// Needs are the paths that the job's workers must be able to read.
func (j *Job) Needs() ([]string, error) {
	in, _ := j.usual(j.Program.Version) // if there is none, choose has other ways, and says so when they fail
	shelf, err := j.Cache.shelf(j.Identity)
	needs := append([]string{shelf}, in.Dirs...)
	if j.UV != "" { // Its installer puts it into the home directory, which other members' jobs do not see.
		needs = append(needs, j.UV)
	}
	return needs, err
}

// choose returns the first of these that workers can use: the caller's own interpreter, the driver's, the peer's of
// that version, and one that uv provides. work is the job's working_dir.
func (j *Job) choose(ctx context.Context, box Sandbox, caller ipc.CallersPython, work string) (Interpreter, error) {
	version := cmp.Or(caller.Version, j.Program.Version)
	for _, path := range j.sharedPaths(caller.Executable, work) {
		in, err := Look(path)
		if err == nil && !in.ofSystem() && in.Version == version && all(in.Dirs, box.Sees) {
			in.isCallers = caller.Version == "" || path != j.Program.Executable
			return in, nil
		}
	}
	in, err := j.usual(version)
	mayProvide := j.UV != "" && !j.Only && (j.Program.ByUV || caller.Version != "")
	switch {
	case err != nil && mayProvide:
		return j.provide(ctx, box, version)
	case err != nil:
		return in, err
	case !box.Sees(filepath.Dir(in.Path)), len(in.Dirs) > 0 && !box.Sees(in.Dirs[0]):
		return in, closed(&in)
	}
	in.isCallers = in.isCallers && caller.Version == ""
	return in, nil
}

// sharedPaths returns where this machine may have the caller's environment as well: it is the same machine, has a
// shared file system, or the same image. Workers are shown nothing for these.
func (j *Job) sharedPaths(callers, work string) (paths []string) {
	isAllowed := !j.Away || !j.Only
	if filepath.IsLocal(callers) {
		paths = append(paths, filepath.Join(work, callers))
	} else if filepath.IsAbs(callers) && isAllowed {
		paths = append(paths, callers)
	}
	if j.Away && isAllowed {
		paths = append(paths, j.Program.Executable)
	}
	return paths
}

// usual is the driver's interpreter at the driver's peer, and elsewhere the peer's of that version.
func (j *Job) usual(version string) (Interpreter, error) {
	isGone := j.Program.ByUV && !exists(j.Program.Executable) // uv run --with removes it when the driver ends
	if !j.Away && version == j.Program.Version && !isGone {
		in, err := Look(j.Program.Executable)
		if err != nil { // an unusual layout
			in = Interpreter{Version: version, Path: j.Program.Executable}
		}
		in.isCallers = true
		return in, nil
	}
	var unreadable *Interpreter
	for _, in := range j.Have {
		switch {
		case in.Version != version:
		case in.closed && j.Stranger:
			unreadable = &in
		default:
			return in, nil
		}
	}
	if unreadable != nil {
		return Interpreter{}, closed(unreadable)
	}
	return Interpreter{}, fmt.Errorf("the program needs Python %s, and this peer has %v: install it, "+
		"or name it with raygo-peer --python", version, Versions(j.Have))
}

// addLayers gives a worker its folders of packages. Each has only what those below it lack. From the bottom: the
// caller's packages, those that the runtime_env names, and what its wheels need.
func (j *Job) addLayers(ctx context.Context, box Sandbox, in *Interpreter, setup *setup, like Command, s *start) error {
	caller := setup.callers()
	namesPackages := setup.Install != nil && len(setup.Install.Requirements) > 0
	if len(caller.Installed) == 0 && !namesPackages && len(setup.Needs) == 0 {
		return nil
	}
	installed, err := j.installed(ctx, box, in, setup, like)
	if err != nil {
		return fmt.Errorf("list the packages of %s: %w", in.Path, err)
	}
	st := &stack{job: j, box: box, in: in, like: like, installed: installed}
	timeout := setup.Timeout
	if lacking := st.lacking(caller.Installed); len(lacking) > 0 {
		if err := st.add(ctx, reproducing(&caller, lacking, timeout)); err != nil {
			return fmt.Errorf("install the program's packages: %w\n"+
				"To run with the packages that the peer has, set RAY_ENABLE_UV_RUN_RUNTIME_ENV=0 for the program", err)
		}
	}
	if namesPackages {
		if err := st.add(ctx, setup.Install); err != nil {
			return err
		}
		s.Packages = st.layers[0]
	}
	if len(setup.Needs) > 0 {
		if err := st.add(ctx, &ipc.Packages{Requirements: setup.Needs, AsPip: true, Timeout: timeout}); err != nil {
			return fmt.Errorf("install what the wheels of py_modules require: %w", err)
		}
	}
	s.Layers = st.layers
	return ctx.Err()
}

// reproducing returns what to install for the packages of a caller that are lacking here. The list of a Mac is not
// complete for Linux, where torch needs NVIDIA's packages, say. So it is resolved again, with all its versions kept.
func reproducing(caller *ipc.CallersPython, lacking []string, timeout int) *ipc.Packages {
	if caller.System != "" && caller.System != runtime.GOOS {
		all := slices.Sorted(maps.Values(caller.Installed))
		return &ipc.Packages{Requirements: slices.Concat(caller.Indexes, all), Timeout: timeout}
	}
	return &ipc.Packages{
		Requirements: slices.Concat(caller.Indexes, lacking), Options: []string{"--no-deps"}, Timeout: timeout,
	}
}

var reference = regexp.MustCompile(`\$\{\w+\}|\$\w+`)

// adjust makes the environment of a Python process from that of any worker.
func (j *Job) adjust(vars map[string]string, in *Interpreter, setup *setup, dir string) {
	delete(vars, ipc.PythonVariable)
	if j.Away || setup.callers().Executable != "" {
		for _, name := range []string{"PYTHONHOME", "VIRTUAL_ENV", "CONDA_PREFIX"} {
			if vars[name] != prefix(in.Path) {
				delete(vars, name) // it names a directory of another Python
			}
		}
	}
	if bin := filepath.Dir(in.Path); !slices.Contains(filepath.SplitList(vars["PATH"]), bin) {
		vars["PATH"] = strings.TrimSuffix(bin+":"+vars["PATH"], ":")
	}
	vars[workVariable] = dir
	if bin := filepath.Dir(j.UV); j.UV != "" && !slices.Contains(filepath.SplitList(vars["PATH"]), bin) {
		vars["PATH"] += ":" + bin
	}
	if isUVRun(setup.Command) { // functions travel as bytecode
		vars["UV_PYTHON"] = cmp.Or(vars["UV_PYTHON"], in.Version)
	}
	before := maps.Clone(vars)
	for name, value := range setup.RawVars {
		vars[name] = reference.ReplaceAllStringFunc(string(value), func(ref string) string {
			own, set := before[strings.Trim(ref, "${}")]
			if !set && ref[1] != '{' {
				return ref // it may be part of a password or a pattern
			}
			return own
		})
	}
}
