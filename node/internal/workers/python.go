package workers

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/internal/process/python"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/startup"
)

// Pythons are a peer's interpreters, and the packages that it has installed for them.
type Pythons struct {
	Packages *python.Cache
	// OutlastCluster says that the packages are kept for peers of later clusters.
	OutlastCluster bool

	offered []python.Interpreter // to the jobs of other peers
	named   bool                 // the user chose them, and allows no others
	uv      string               // the path of uv, or "" if the machine has none
}

// FindPythons looks for the interpreters that a peer offers to others, unless its user has named them.
// Packages go into dir.
func FindPythons(named []string, dir string, l *launch.Launcher, isolation *Isolation) (p *Pythons, err error) {
	p = &Pythons{Packages: &python.Cache{Dir: dir}, named: len(named) > 0}
	if l == nil || isolation.oneProgram() {
		return p, nil
	}
	p.uv = python.FindUV()
	ownJob := &launch.Spec{Own: true, Least: isolation.leastTier("")}
	usable := func(dir string) bool { return l.TierOf(ownJob) != launch.TierUser || l.CanShow(dir) }
	if p.offered, err = python.Find(named, usable, l.CanShow); err != nil {
		return nil, fmt.Errorf("%w: %w", startup.ErrConfig, err)
	}
	return p, nil
}

// Versions lists those of the interpreters that are offered.
func (p *Pythons) Versions() []string {
	versions := python.Versions(p.offered)
	if p.uv != "" && !p.named {
		versions = append(versions, ipc.PythonByUV)
	}
	return versions
}

// pythonJob is what a peer keeps of a job with Python code, once the job needs a worker.
type pythonJob struct {
	python.Job
	over context.Context // ends with the job
	end  context.CancelFunc
	// starting counts the workers that are being started. The job's packages are released only after them.
	starting sync.WaitGroup
}

func (pool *Pool) prunePackages() {
	if err := pool.Pythons.Packages.Prune(); err != nil {
		pool.Logger.Warn("remove unused Python packages", "err", err)
	}
}

// holdPython registers a starting worker and holds the bundle. It returns nil if the job has ended.
func (pool *Pool) holdPython(j *jobs.Job, spec *launch.Spec) *pythonJob {
	pool.Loop.Lock()
	defer pool.Loop.Unlock()
	if j.Ended() {
		return nil
	}
	py := pool.pythonJobs[j]
	if py == nil {
		py = &pythonJob{Job: python.Job{
			Program: j.PythonCode, Args: j.Args, Away: j.Guest, UV: pool.Pythons.uv,
			Have: pool.Pythons.offered, Only: pool.Pythons.named, Cache: pool.Pythons.Packages, Identity: j.BelongsTo,
			Stranger: pool.Launcher.TierOf(spec) == launch.TierUser, Archive: j.Archive,
		}}
		if j.Own && pool.Pythons.OutlastCluster { // the user has another identity in the next cluster
			py.Identity = ""
		}
		if j.Own { // any member can claim an identity, and must not leave packages for jobs that run as this user
			py.Identity += "\x00own"
		}
		py.over, py.end = context.WithCancel(pool.Loop.Context())
		pool.pythonJobs[j] = py
	}
	py.starting.Add(1)
	spec.Program.Hold()
	return py
}

// endPython stops what is being installed for a job that has ended. The loop is held.
func (pool *Pool) endPython(j *jobs.Job) {
	py := pool.pythonJobs[j]
	if py == nil {
		return
	}
	delete(pool.pythonJobs, j)
	py.end()
	pool.Loop.Go(func() {
		py.starting.Wait()
		pool.Pythons.Packages.Release(&py.Job)
		pool.prunePackages()
	})
}

// launch starts the process of a worker. For a job with Python code spec.Program is the
// bundle.
func (pool *Pool) launch(j *jobs.Job, spec launch.Spec) (*launch.Process, error) {
	if j.PythonCode == nil || buildOf(&spec) != "" {
		if _, wanted := spec.Env[ipc.PythonVariable]; wanted {
			return nil, errors.New("the job has no Python code: give raygo.PythonDir to raygo.Main or raygo.Init")
		}
		if j.WorkingDir != "" {
			return pool.startInWorkingDir(j, spec)
		}
		return pool.startGo(j, spec)
	}
	py := pool.holdPython(j, &spec)
	if py == nil {
		return nil, errors.New("the job has ended")
	}
	defer py.starting.Done()
	defer spec.Program.Close()
	return py.Start(py.over, pool.Launcher, spec)
}
