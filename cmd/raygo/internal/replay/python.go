package replay

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/process/python"
)

// pythonWorker returns the worker command for a program with Python code. The worker runs the
// modules as they were packed into the job's bundle, not as they are on disk now. Its files go to
// dir.
func pythonWorker(ctx context.Context, spec *ipc.ReplaySpec, dir string, errOut io.Writer) (*exec.Cmd, error) {
	f, err := os.Open(spec.Program)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return nil, err
	}
	r := &replaySandbox{dir: dir, env: environment(spec.Env), errOut: errOut}
	job := &python.Job{
		Program: spec.Python, Args: spec.Command, Away: !spec.Python.Local, UV: python.FindUV(),
		Cache:   &python.Cache{Dir: filepath.Join(dir, "cache")},
		Archive: func(_ context.Context, cid string) (string, error) { return archiveOf(spec, cid), nil },
	}
	if job.Have, err = python.Find(nil, r.Sees, r.Sees); err != nil {
		return nil, err
	}
	if own, err := python.Look(spec.Python.Executable); err == nil {
		job.Have = append([]python.Interpreter{own}, job.Have...)
	}
	c, err := job.Worker(ctx, r, io.NewSectionReader(f, 0, st.Size()), ".", spec.Env)
	if err != nil {
		return nil, err
	}
	return r.command(ctx, c), nil
}

// replaySandbox is the python.Sandbox of a replay. It has no isolation: a replay
// runs with the user's own rights.
type replaySandbox struct {
	// dir is the temporary directory for the worker's files.
	dir string
	// env is the environment of each command, before the command's own adjustments.
	env    []string
	errOut io.Writer
}

func (r *replaySandbox) Dir() string     { return r.dir }
func (r *replaySandbox) User() int       { return -1 }
func (r *replaySandbox) Say(text string) { fmt.Fprintln(r.errOut, "raygo:", text) }

func (r *replaySandbox) Sees(dir string) bool {
	_, err := os.Stat(dir)
	return err == nil
}

func (r *replaySandbox) Run(ctx context.Context, c *python.Command) error {
	if out, err := r.command(ctx, c).CombinedOutput(); err != nil {
		return fmt.Errorf("%w:\n%s", err, out)
	}
	return nil
}

// command converts c into a process. It runs through env(1), so that the program is looked up on
// the command's PATH and not on ours.
func (r *replaySandbox) command(ctx context.Context, c *python.Command) *exec.Cmd {
	vars := map[string]string{}
	for _, kv := range r.env {
		name, value, _ := strings.Cut(kv, "=")
		vars[name] = value
	}
	maps.Copy(vars, c.Changed)
	if c.Adjust != nil {
		c.Adjust(vars)
	}
	cmd := exec.CommandContext(ctx, "/usr/bin/env", c.Args...)
	cmd.Dir = c.Dir
	for name, value := range vars {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	return cmd
}
