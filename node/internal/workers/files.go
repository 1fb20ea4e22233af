package workers

import (
	"fmt"
	"maps"
	"path/filepath"

	"github.com/raygo/raygo/internal/bundle"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/node/internal/jobs"
)

// holdJobDir is launch.Spec.JobDir.
func (w *worker) holdJobDir(elsewhere string) (dir string, release func(), err error) {
	folder, err := w.pool.Files.Hold(w.job, elsewhere)
	if err != nil {
		return "", nil, err
	}
	return folder.Dir, folder.Release, nil
}

// prepareScript is launch.Spec.Prepare for a submitted program. It may be called again, for the commands that install
// the program's packages.
func (w *worker) prepareScript(dir string, user int) {
	if w.folder != nil {
		return
	}
	w.folder = w.pool.Files.HoldAgain(dir)
	if w.folder != nil { // otherwise the job has ended
		w.folder.BeginScript(user, func(line string) { w.output(true, []byte("raygo: "+line)) })
	}
}

// startInWorkingDir starts a Go worker in this peer's copy of its job's working directory.
func (pool *Pool) startInWorkingDir(j *jobs.Job, spec launch.Spec) (*launch.Process, error) {
	if !j.HoldProgram() {
		return nil, fmt.Errorf("job %s has ended", j.ID)
	}
	defer spec.Program.Close()
	ctx := pool.Loop.Context()
	archive, err := j.Archive(ctx, j.WorkingDir)
	if err != nil {
		return nil, err
	}
	handle, err := pool.Launcher.OpenSandbox(ctx, spec)
	if err != nil {
		return nil, err
	}
	defer handle.Leave()
	j.Unpacking.Lock()
	files, err := bundle.UnpackFile(archive, handle.Dir(), jobdir.Program, handle.User())
	j.Unpacking.Unlock()
	if err != nil {
		return nil, fmt.Errorf("unpack the job's working directory: %w", err)
	}
	spec.Dir = filepath.Join(files, bundle.Work)
	env := map[string]string{ipc.WorkingDirVariable: spec.Dir}
	maps.Copy(env, spec.Env)
	spec.Env = env
	return pool.startGo(j, spec)
}
