package workers

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	"github.com/raygo/raygo/internal/bundle"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/node/internal/jobs"
)

// buildOf returns the CID of the archive whose executable a worker runs, or "" if it runs the job's program.
func buildOf(spec *launch.Spec) string { return ipc.BuildIn(spec.Env[ipc.ArchivesVariable]) }

// startGo starts a Go worker: of the job's program, or of the build that an actor was upgraded to.
func (pool *Pool) startGo(j *jobs.Job, spec launch.Spec) (*launch.Process, error) {
	ctx, build := pool.Loop.Context(), buildOf(&spec)
	if build == "" {
		return pool.Launcher.Start(ctx, spec)
	}
	archive, err := j.Archive(ctx, build)
	if err != nil {
		return nil, err
	}
	// Tasks can write where the executable is unpacked, so the peer must not open it. The worker does, through env.
	env, err := launch.OpenFile(launch.EnvProgram)
	if err != nil {
		return nil, err
	}
	defer env.Close()
	spec.Program, spec.Name, spec.ByEnv = env, "env", true
	handle, err := pool.Launcher.OpenSandbox(ctx, spec)
	if err != nil {
		return nil, err
	}
	defer handle.Leave()
	j.Unpacking.Lock()
	files, err := bundle.UnpackFile(archive, handle.Dir(), jobdir.EnvPrefix+build, handle.User())
	j.Unpacking.Unlock()
	if err != nil {
		return nil, fmt.Errorf("unpack the new build: %w", err)
	}
	executable := filepath.Join(files, "go", runtime.GOOS+"-"+runtime.GOARCH)
	if _, err := os.Lstat(executable); err != nil {
		return nil, fmt.Errorf("the new build has no executable for %s: add one with raygo run --platform %[1]s",
			jobs.Platform)
	}
	spec.Args = append([]string{executable}, spec.Args...)
	return pool.Launcher.Start(ctx, spec)
}
