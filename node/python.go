package node

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/raygo/raygo/node/launch"
	"github.com/raygo/raygo/node/python"
	"github.com/raygo/raygo/sdk/ipc"
)

// pythonJob is what a peer keeps of a job with Python code, once the job needs a worker.
type pythonJob struct {
	python.Job
	over     context.Context // ends with the job
	end      context.CancelFunc
	starting sync.WaitGroup
}

// findPythons looks for the interpreters that this peer offers to others.
func (n *Node) findPythons() (err error) {
	n.packages = &python.Cache{Dir: filepath.Join(n.dir.path, "python")}
	if n.launcher == nil || n.cfg.Private && n.cfg.alone() {
		return nil
	}
	ownJob := &launch.Spec{Own: true, Least: n.cfg.leastTier("")}
	usable := func(dir string) bool { return n.launcher.TierOf(ownJob) != launch.TierUser || n.launcher.CanShow(dir) }
	if n.pythons, err = python.Find(n.cfg.Pythons, usable, n.launcher.CanShow); err != nil {
		return fmt.Errorf("%w: %w", ErrConfig, err)
	}
	n.wg.Go(n.prunePackages) // it also measures what an earlier run left
	return nil
}

func (n *Node) prunePackages() {
	if err := n.packages.Prune(); err != nil {
		n.log.Warn("remove unused Python packages", "err", err)
	}
}

// openProgram opens a driver's executable, or its bundle.
func openProgram(pid int, py *ipc.Python) (*launch.Program, error) {
	if py == nil {
		return launch.OpenProgram(pid)
	}
	path := fmt.Sprintf("/proc/%d/fd/%d", pid, py.Bundle)
	if st, err := os.Stat(path); err == nil && !st.Mode().IsRegular() {
		return nil, fmt.Errorf("its bundle, descriptor %d, is no file", py.Bundle)
	}
	return launch.OpenFile(path)
}

// holdPython registers a starting worker and holds the bundle. It returns nil if the job has ended.
func (j *job) holdPython(spec *launch.Spec) *pythonJob {
	n := j.n
	n.mu.Lock()
	defer n.mu.Unlock()
	if j.ended {
		return nil
	}
	if j.pythonHere == nil {
		py := &pythonJob{Job: python.Job{
			Program: j.python, Args: j.Args, Away: j.guest,
			Have: n.pythons, Only: len(n.cfg.Pythons) > 0, Cache: n.packages, Identity: j.BelongsTo,
			Stranger: n.launcher.TierOf(spec) == launch.TierUser,
		}}
		if j.own { // any member can claim an identity, and must not leave packages for jobs that run as this user
			py.Identity += "\x00own"
		}
		py.over, py.end = context.WithCancel(n.ctx)
		j.pythonHere = py
	}
	j.pythonHere.starting.Add(1)
	j.program.Hold()
	return j.pythonHere
}

// endPython stops what is being installed for a job that has ended. The loop is held.
func (j *job) endPython() {
	py := j.pythonHere
	if py == nil {
		return
	}
	py.end()
	j.n.wg.Go(func() {
		py.starting.Wait()
		j.n.packages.Release(&py.Job)
		j.n.prunePackages()
	})
}

// launchWorker starts the process of a worker. For a job with Python code spec.Program is the
// bundle.
func (j *job) launchWorker(spec launch.Spec) (*launch.Process, error) {
	n := j.n
	if j.python == nil {
		if _, wanted := spec.Env[ipc.PythonVariable]; wanted {
			return nil, errors.New("the job has no Python code: give raygo.PythonDir to raygo.Main or raygo.Init")
		}
		return n.launcher.Start(n.ctx, spec)
	}
	py := j.holdPython(&spec)
	if py == nil {
		return nil, errors.New("the job has ended")
	}
	defer py.starting.Done()
	defer spec.Program.Close()
	return py.Start(py.over, n.launcher, spec)
}
