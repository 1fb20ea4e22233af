package launch

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/draining"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/process/launch/cell"
)

// Launcher starts workers and tracks them until they end.
type Launcher struct {
	// targets maps each hidden path that goes through a symbolic link to where it first led.
	targets sync.Map

	cfg    Config
	log    *slog.Logger
	dir    *ownDir
	links  *ownDir // short paths to the temporary directories of jobs; nil if they need none
	report Report

	draining    atomic.Bool
	forkServers forkServers

	mu        sync.Mutex // guards the fields below
	running   bool
	stopping  bool
	starting  sync.WaitGroup // calls of Start and OpenSandbox under way
	watchers  sync.WaitGroup // one for each process and each sandbox
	sandboxes map[model.JobID]*sandbox
	// serial is the latest number that was given to a sandbox's directory or socket.
	serial uint64
	// spare is a cell that was started in advance for the next job, or nil.
	spare *cell.Blank

	wanted chan cell.Kind // asks for the next spare
}

// New finds out what the machine allows and makes the launcher's directory. Run removes it at the
// end. Call Close if Run is never called.
func New(cfg Config) (_ *Launcher, err error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	if cfg.LogDir != "" {
		if err := os.MkdirAll(cfg.LogDir, 0o700); err != nil {
			return nil, fmt.Errorf("launch: make log directory: %w", err)
		}
	}
	if err := os.MkdirAll(cfg.TempDir, 0o700); err != nil {
		return nil, fmt.Errorf("launch: make temporary directory: %w", err)
	}
	l := &Launcher{cfg: cfg, log: cfg.Logger, sandboxes: map[model.JobID]*sandbox{}, wanted: make(chan cell.Kind, 1)}
	l.report, l.spare = probe(context.Background(), cfg.MaxTier)
	defer func() {
		if err != nil {
			l.Close()
		}
	}()
	if err := l.makeOwnDirs(); err != nil {
		return nil, fmt.Errorf("launch: make temporary directory: %w", err)
	}
	return l, nil
}

// Close ends the spare cell. Run does that by itself.
func (l *Launcher) Close() {
	l.mu.Lock()
	b := l.spare
	l.spare = nil
	l.mu.Unlock()
	if b != nil {
		b.End()
	}
}

// Tier is the tier in force.
func (l *Launcher) Tier() Tier { return l.report.Tier }

// Report says what the machine allows, up to Config.MaxTier.
func (l *Launcher) Report() Report { return l.report }

// Run serves until ctx ends. When it returns, all workers and their descendants are dead, and the
// temporary directories are gone.
func (l *Launcher) Run(ctx context.Context) error {
	l.mu.Lock()
	if l.running {
		l.mu.Unlock()
		return errors.New("launch: Run is called twice")
	}
	l.running = true
	l.mu.Unlock()
	l.keepSpare(ctx)
	<-ctx.Done()
	l.mu.Lock()
	l.stopping = true
	l.mu.Unlock()
	l.starting.Wait()
	l.mu.Lock()
	sandboxes := slices.Collect(maps.Values(l.sandboxes))
	l.mu.Unlock()
	for _, box := range sandboxes {
		box.end()
	}
	l.watchers.Wait()
	if err := errors.Join(l.dir.remove(), l.links.remove()); err != nil {
		return fmt.Errorf("launch: remove temporary directory: %w", err)
	}
	return nil
}

// Start starts a worker. It returns as soon as the exec has succeeded. An error names the program
// and the cause.
func (l *Launcher) Start(ctx context.Context, s Spec) (*Process, error) {
	l.mu.Lock()
	if l.stopping {
		l.mu.Unlock()
		return nil, fmt.Errorf("start %s: %w", s.Program.Name(), ErrStopped)
	}
	l.starting.Add(1)
	l.mu.Unlock()
	defer l.starting.Done()
	s.Program.Hold()
	defer s.Program.Close()
	p, err := l.start(ctx, &s)
	if errors.Is(err, cell.ErrOver) && ctx.Err() == nil {
		p, err = l.start(ctx, &s) // the job's cell was killed; this makes a new one
	}
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", s.Program.Name(), err)
	}
	return p, nil
}

// start starts a worker in its job's sandbox, which it makes if necessary.
func (l *Launcher) start(ctx context.Context, s *Spec) (*Process, error) {
	box, err := l.enter(ctx, s)
	if err != nil {
		return nil, err
	}
	p, err := l.startIn(ctx, box, s)
	if errors.Is(err, cell.ErrOver) {
		l.forget(box)
	}
	if err != nil {
		l.leave(box)
	}
	return p, err
}

// startIn completes a worker's environment and directory for a sandbox, and starts it there.
func (l *Launcher) startIn(ctx context.Context, box *sandbox, s *Spec) (*Process, error) {
	if s.Prepare != nil {
		s.Prepare(box.dir, box.user)
	}
	var script *Script
	if s.Script != "" {
		var err error
		if script, err = l.openScript(ctx, box); err != nil {
			return nil, err
		}
		s = s.withVariable(s.Script, box.socket)
	}
	if box.socket != "" {
		s = s.withVariable(ipc.JobSocketVariable, box.socket)
	}
	if box.hasHome {
		strange := *s
		strange.Env = map[string]string{"HOME": filepath.Join(box.dir, jobdir.Home)}
		if box.user != cell.Same {
			strange.Env["USER"], strange.Env["LOGNAME"] = "raygo", "raygo"
		}
		maps.Copy(strange.Env, s.Env)
		s = &strange
	}
	if box.tier != TierProcessGroup {
		s = s.withVariable(TierVariable, string(box.tier))
	}
	if s.Memory > 0 && l.cfg.Groups != nil {
		s = s.withLimit()
	}
	s = s.withVariable(draining.Variable, box.drainFile())
	s = s.withVariable(ipc.JobDirVariable, box.dir)
	l.announceDrain(box)
	worker := cell.Worker{
		Dir: s.Dir, Args: append([]string{s.Name}, s.Args...), Env: environ(os.Environ(), s, box.tmp, l.cfg.HasGPUs),
		Program: s.Program.file,
	}
	if script != nil {
		script.stopSignal = stopSignalOf(worker.Env)
	}
	if s.ByEnv {
		worker.Args = slices.Insert(worker.Args, 1, loaderVariables(worker.Env)...)
	}
	moved := s.Moved
	// With Show, the caller has asked SandboxHandle.Sees.
	if len(s.Show) == 0 && s.Dir != "" && box.covers(s.Dir) && !within(s.Dir, []string{box.dir}) {
		worker.Dir = filepath.Join(box.dir, jobdir.Work)
		moved = true
	} else if s.Dir == "" {
		worker.Dir = filepath.Join(box.dir, jobdir.Work)
	}
	if s.Name == "" {
		worker.Args[0] = s.Program.Name()
	}
	p, err := l.forkOrExecute(ctx, box, s, worker, script)
	if err != nil {
		script.close()
		return nil, err
	}
	p.moved = moved
	l.watchers.Go(func() {
		<-p.Done()
		l.leave(box)
	})
	return p, nil
}

// forkOrExecute forks a worker from a fork server if it can, and otherwise starts a new process.
func (l *Launcher) forkOrExecute(
	ctx context.Context, box *sandbox, s *Spec, w cell.Worker, sc *Script,
) (*Process, error) {
	if s.sharesModules() {
		if p := l.forkShared(ctx, box, s, w); p != nil {
			return p, nil
		}
		return l.execute(ctx, box, s, w, sc)
	}
	// Only on Linux can a cell adopt a fork, and the libraries of macOS do not survive one.
	if platform.IsLinux && mayFork(s, os.Environ(), w.Env) {
		if k := l.forkServers.use(box, &w); k != nil {
			defer l.forkServers.done(k)
			if p := l.forkFrom(ctx, k, s, w); p != nil {
				return p, nil
			}
		}
	}
	return l.execute(ctx, box, s, w, sc)
}

// execute starts a new process, in the sandbox's cell or in that of a script.
func (l *Launcher) execute(
	ctx context.Context, box *sandbox, s *Spec, worker cell.Worker, sc *Script,
) (*Process, error) {
	if !platform.IsLinux {
		var err error
		if worker.Path, err = s.Program.runnablePath(ctx, filepath.Join(box.temporary, "bin")); err != nil {
			return nil, fmt.Errorf("copy the program: %w", err)
		}
	}
	w, err := openWires()
	if err != nil {
		return nil, err
	}
	home := box.cell
	if sc != nil {
		home = sc.cell
	}
	worker.Files = w.theirs()
	started, err := ask(ctx, home, &worker)
	w.closeTheirs()
	if err != nil {
		w.closeAll()
		return nil, err
	}
	return l.watch(box, s, started, w, sc), nil
}

// watch takes charge of a process that has just started.
func (l *Launcher) watch(box *sandbox, s *Spec, started *cell.Started, w *wires, sc *Script) *Process {
	p := newProcess(l, box, s, started, w)
	p.script = sc
	p.limitMemory(s.Memory)
	l.watchers.Add(1)
	p.begin()
	return p
}

// busyWait and busyTries limit retries after ETXTBSY. That happens when a process was forked while
// the program's file was open for writing.
const (
	busyWait  = 5 * time.Millisecond
	busyTries = 40
)

// ask has a cell start a worker.
func ask(ctx context.Context, c *cell.Cell, w *cell.Worker) (*cell.Started, error) {
	for try := 1; ; try++ {
		s, err := c.Start(w)
		if !errors.Is(err, unix.ETXTBSY) || try == busyTries {
			return s, err
		}
		select {
		case <-time.After(busyWait):
		case <-ctx.Done():
			return nil, err
		}
	}
}
