package launch

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/process/launch/cell"
)

// The fork server of a runtime_env with shared_modules has imported those, and so may hold a model. It is kept while
// any of its workers lives. Its output goes to the job, which is also told why a worker is not forked.
const (
	// sharedIdle takes the place of forkServerIdle.
	sharedIdle = 10 * time.Minute
	// sharedReadyWait takes the place of readyWait. An import may download a model.
	sharedReadyWait = 10 * time.Minute
	// exitExplained is the exit code of a fork server that has said why it cannot fork.
	exitExplained = 3
)

func (s *Spec) sharesModules() bool {
	return s.Env[model.SharedModulesVariable] != "" && s.Script == "" && !s.Auxiliary
}

// forkShared forks a worker that shares modules. It returns nil if the worker has to be a new process.
func (l *Launcher) forkShared(ctx context.Context, box *sandbox, s *Spec, w cell.Worker) *Process {
	if !platform.IsLinux || !mayFork(s, os.Environ(), w.Env) {
		box.sayUnshared(s, whyNoFork(s))
		return nil
	}
	// Classes that differ only in their packages must not load the modules once each.
	w.Env = slices.DeleteFunc(slices.Clone(w.Env), namesImports)
	// A fork server exits when a module has been edited. The second turn starts its successor.
	for range 2 {
		k := l.forkServers.use(box, &w)
		if k == nil {
			box.sayUnshared(s, "this peer has reached its limit of fork servers")
			return nil
		}
		if p := l.forkFrom(ctx, k, s, w); p != nil {
			l.watchers.Go(func() {
				<-p.Done()
				l.forkServers.done(k)
			})
			return p
		}
		l.forkServers.done(k)
	}
	return nil
}

// whyNoFork gives the reason for which mayFork or the platform rules a fork out.
func whyNoFork(s *Spec) string {
	switch {
	case !platform.IsLinux:
		return "workers are forked only on Linux"
	case len(s.Accelerators) > 0:
		return "a worker with accelerators other than GPUs cannot be forked"
	case s.Memory > 0:
		return "a worker with an enforced memory limit cannot be forked"
	case !s.Forks:
		return "a worker with conda or py_executable cannot be forked"
	}
	return ForkServersVariable + " is off"
}

// sayUnshared tells the job why a worker shares no modules, once for each reason.
func (box *sandbox) sayUnshared(s *Spec, why string) {
	if _, isSaid := box.unshared.LoadOrStore(why, true); !isSaid && s.Output != nil {
		s.Output(true, []byte("raygo: each worker imports shared_modules by itself, since "+why))
	}
}

// DropIdleForkServers ends the fork servers that hold shared modules and have no workers, and reports whether there
// were any.
func (l *Launcher) DropIdleForkServers() bool {
	t := &l.forkServers
	var idle []*kind
	t.mu.Lock()
	for _, k := range t.kinds {
		if k.shares && k.counted && k.users == 0 {
			idle = append(idle, k)
		}
	}
	t.mu.Unlock()
	for _, k := range idle {
		t.forget(k)
	}
	return len(idle) > 0
}
