package python

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"

	"github.com/raygo/raygo/internal/ipc"
)

// conda returns a command that starts the Python of a conda environment. The script raygo/_conda.py
// finds or makes the environment, with the rights of a worker, and c is the command of that script.
// What it makes stays in the job's sandbox, because a conda environment cannot be moved.
func (j *Job) conda(ctx context.Context, box Sandbox, env *ipc.Conda, c Command) ([]string, error) {
	dir := filepath.Join(box.Dir(), "conda-"+hash(env.Name, env.Spec, c.Dir))
	unlock, err := j.Cache.lock(ctx, j, dir)
	if err != nil {
		return nil, err
	}
	defer unlock()
	launcher := filepath.Join(dir, "python")
	if exists(launcher) {
		return []string{launcher}, nil
	}
	return []string{launcher}, j.unlessFailed(dir, func() error {
		ctx, cancel := withSetupTimeout(ctx, env.Timeout)
		defer cancel()
		if env.Name == "" {
			box.Say("making a conda environment")
		}
		c.Args = append(c.Args, dir)
		if err := box.Run(ctx, &c); err != nil {
			return fmt.Errorf("set up the conda environment: %w", cmp.Or(context.Cause(ctx), err))
		}
		return nil
	})
}
