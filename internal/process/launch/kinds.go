package launch

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/process/launch/cell"
	"github.com/raygo/raygo/internal/scrape"
)

// ForkServersVariable has every worker start as a new process, if it is "off" for a peer or for a worker.
const ForkServersVariable = "RAYGO_TEMPLATES"

// At these bounds a worker starts as a new process.
const (
	maxForkServers = 16
	maxKinds       = 1024
)

// forkServerIdle is how long a kind and its fork server are kept after the last worker's start.
const forkServerIdle = time.Minute

// kindKey is equal for workers of one job that would start alike.
type kindKey struct {
	sandbox *sandbox
	command [sha256.Size]byte
}

// kind is the state for the workers of one kindKey. The first is a new process, so a fork server is only paid for where
// workers repeat. If they import heavy packages, the first is forked too: a fork server costs little beside a second
// import.
type kind struct {
	kindKey
	forkServer
	// forks counts the workers that were forked from the fork server. fork server.turn guards it.
	forks int
	// life ends when end is called, and the fork server's process is then killed.
	life context.Context
	end  context.CancelFunc

	// fork servers.mu guards the rest.
	idle     *time.Timer
	users    int  // workers that are starting from the fork server, or that share its modules
	shares   bool // its fork server imports shared modules: see shared.go
	admitted bool // it has had a place among maxForkServers
	counted  bool // it has one now
}

// forkServers is a launcher's table of kinds. The zero value is ready for use.
type forkServers struct {
	// forks counts the forked workers, failures the fork servers that broke, and refusals the workers that were not
	// forked because a bound was reached.
	forks, failures, refusals atomic.Int64

	mu    sync.Mutex // guards the fields below
	kinds map[kindKey]*kind
	// live counts the kinds that hold a place among maxForkServers.
	live int
}

// mayFork reports whether a worker can come from a fork server. A control group would not count the memory that the
// worker shares. A fork server checks that it has not started CUDA, but knows nothing of other accelerators' drivers.
func mayFork(s *Spec, own, env []string) bool {
	const off = ForkServersVariable + "=off"
	wanted := !slices.Contains(own, off) && !slices.Contains(env, off)
	return wanted && s.Forks && s.Script == "" && len(s.Accelerators) == 0 && s.Memory == 0
}

// use notes the start of a worker. It returns the kind if the worker is to be forked; call done afterwards.
func (t *forkServers) use(box *sandbox, w *cell.Worker) *kind {
	key := kindKey{box, sha256.Sum256(fmt.Appendf(nil, "%q %q %q", w.Dir, w.Args, w.Env))}
	t.mu.Lock()
	defer t.mu.Unlock()
	k := t.kinds[key]
	if k == nil && len(t.kinds) < maxKinds {
		k = t.add(key)
		k.shares = slices.ContainsFunc(w.Env, namesSharedModules)
		if !k.shares && !slices.ContainsFunc(w.Env, namesImports) {
			return nil
		}
	}
	switch {
	case k == nil, !k.admitted && t.live >= maxForkServers:
		t.refusals.Add(1)
		return nil
	case !k.admitted:
		k.admitted, k.counted = true, true
		t.live++
	}
	k.users++
	k.idle.Stop()
	return k
}

// namesImports reports whether an environment variable lists packages for a fork server to import.
func namesImports(variable string) bool {
	return strings.HasPrefix(variable, model.ImportsVariable+"=")
}

func namesSharedModules(variable string) bool {
	return strings.HasPrefix(variable, model.SharedModulesVariable+"=")
}

// add makes a kind. t.mu is held.
func (t *forkServers) add(key kindKey) *kind {
	k := &kind{kindKey: key, forkServer: forkServer{turn: make(chan struct{}, 1)}}
	k.life, k.end = context.WithCancel(context.Background())
	k.idle = time.AfterFunc(forkServerIdle, func() { t.forget(k) })
	if t.kinds == nil {
		t.kinds = map[kindKey]*kind{}
	}
	t.kinds[key] = k
	return k
}

// done ends a use.
func (t *forkServers) done(k *kind) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k.users--
	switch {
	case k.users > 0 || t.kinds[k.kindKey] != k:
	case k.shares && k.life.Err() == nil:
		k.idle.Reset(sharedIdle)
	default:
		k.idle.Reset(forkServerIdle)
	}
}

// release gives back the place of a kind's fork server.
func (t *forkServers) release(k *kind) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if k.counted {
		k.counted = false
		t.live--
	}
}

// forget removes a kind, and ends its fork server.
func (t *forkServers) forget(k *kind) {
	t.release(k)
	t.mu.Lock()
	defer t.mu.Unlock()
	k.end()
	k.idle.Stop()
	if t.kinds[k.kindKey] == k {
		delete(t.kinds, k.kindKey)
	}
}

// forgetSandbox removes the kinds of a sandbox whose cell has ended.
func (t *forkServers) forgetSandbox(box *sandbox) {
	var kinds []*kind
	t.mu.Lock()
	for key, k := range t.kinds {
		if key.sandbox == box {
			kinds = append(kinds, k)
		}
	}
	t.mu.Unlock()
	for _, k := range kinds {
		t.forget(k)
	}
}

// Scrape reports the fork servers as metrics.
func (l *Launcher) Scrape(s scrape.Sink) {
	t := &l.forkServers
	t.mu.Lock()
	live := t.live
	t.mu.Unlock()
	s.Gauge("worker_templates", "Fork servers for Python workers (limit 16).", float64(live))
	s.Counter("worker_forks_total", "Workers started by a fork server.", float64(t.forks.Load()))
	const missed = "Workers that could not be forked, by reason: failed (the fork server refused, died or hung) or " +
		"bound (too many fork servers)."
	s.Counter("worker_forks_missed_total", missed, float64(t.failures.Load()), "reason", "failed")
	s.Counter("worker_forks_missed_total", missed, float64(t.refusals.Load()), "reason", "bound")
}
