package raygo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/raygo/raygo/sdk/ipc"
)

// A program that raygo submit starts does not run its driver. It begins a detached job with one task,
// the script, and exits. In the worker of that task, Main and Init go on as they do in a driver.

// scriptEnv tells a worker that it is the script's.
const scriptEnv = "RAYGO_SCRIPT"

// script connects the task to the goroutine that called Main or Init.
var script struct {
	began chan context.Context
	ended chan error
}

// runScript is the task. If the program exits instead of ending it, the peer takes the exit code.
func runScript(ctx context.Context, folder []byte) (bool, error) {
	if err := enterFolder(folder); err != nil {
		return false, fmt.Errorf("unpack the program's folder: %w", err)
	}
	script.began <- ctx
	return true, <-script.ended
}

// submitIfAsked submits the program and exits, if raygo submit has started it.
func submitIfAsked(opts []InitOption) {
	answer := os.Getenv(ipc.SubmitVariable)
	if answer == "" {
		return
	}
	if err := submit(context.Background(), answer, opts); err != nil {
		complain(err)
		os.Exit(1)
	}
	os.Exit(0)
}

// submit begins the job, writes its ID to the file answer, and waits until it can do without this machine.
func submit(ctx context.Context, answer string, opts []InitOption) error {
	restarts, err := strconv.Atoi(os.Getenv(ipc.RestartsVariable))
	if err != nil {
		return fmt.Errorf("$%s: %w", ipc.RestartsVariable, err)
	}
	folder, err := os.ReadFile(os.Getenv(ipc.FolderVariable))
	if err != nil {
		return fmt.Errorf("$%s: %w", ipc.FolderVariable, err)
	}
	conf, err := newConfig(opts)
	if err != nil {
		return err
	}
	if conf.attach != "" {
		return errors.New("a submitted program has a job of its own, and cannot use Attach")
	}
	conf.address, conf.dialer, conf.conn = "", nil, nil // raygo submit has chosen the peer
	conf.detached, conf.logToDriver, conf.script = true, false, &ipc.Script{Restarts: restarts}
	task := Func1(runScript, Name(ipc.ScriptName), NumCPUs(0), MaxRetries(restarts), MaxCalls(1),
		Env(map[string]string{scriptEnv: "1"}))
	registry.Lock()
	delete(registry.byName, task.options.f.name) // a program that attaches must have the job's functions
	registry.Unlock()
	s, err := openSession(ctx, conf)
	if err != nil {
		return err
	}
	ref := task.Remote(WithSession(ctx, s), folder)
	_ = ref.ID() // the job keeps the result, by which a later owner knows that the program has ended
	return errors.Join(os.WriteFile(answer, []byte(s.JobID()), 0o600), s.Close())
}

// isScript reports whether this worker is the script's.
func isScript() bool { return os.Getenv(scriptEnv) != "" }

// beginScript serves the peer in the background, and returns a session once the script's task runs. Its
// calls are that task's.
func beginScript(ctx context.Context, fd string, opts []InitOption) (context.Context, *Session) {
	_ = os.Unsetenv(scriptEnv)
	script.began, script.ended = make(chan context.Context), make(chan error)
	Func1(runScript)
	go serveWorker(fd, opts)
	task := <-script.began
	own := *task.Value(scopeKey{}).(*scope)
	own.copy = true // a task holds its views until it ends, and this one may run for days
	s := &Session{base: ctx}
	s.ctx, s.over = context.WithCancelCause(task)
	s.now.Store(&own)
	ctx, cancel := context.WithCancelCause(ctx)
	context.AfterFunc(task, func() { cancel(context.Cause(task)) })
	return WithSession(ctx, s), s
}

// mainOfScript is Main in the script's worker. It does not return.
func mainOfScript(driver func(ctx context.Context) error, fd string, opts []InitOption) {
	ctx, _ := beginScript(context.Background(), fd, opts)
	err := driver(ctx)
	if err != nil {
		complain(err)
		err = errors.New(ipc.ScriptExited(1) + ": " + err.Error())
	}
	script.ended <- err
	select {} // until the peer ends this worker
}

// enterFolder changes to a copy of the program's folder, unless this machine has the same files in the
// current directory. What the program writes there stays.
func enterFolder(packed []byte) error {
	var folder ipc.Folder
	if err := ipc.Unmarshal(packed, &folder); err != nil {
		return err
	}
	differs := func(f ipc.File) bool {
		have, err := os.ReadFile(f.Name)
		return err != nil || !bytes.Equal(have, f.Content)
	}
	if !slices.ContainsFunc(folder.Files, differs) {
		return nil
	}
	dir, err := os.MkdirTemp("", "folder-") // the peer removes a worker's $TMPDIR with its job
	if err != nil {
		return err
	}
	for _, f := range folder.Files {
		path, mode := filepath.Join(dir, f.Name), os.FileMode(0o600)
		if f.Executable {
			mode = 0o700
		}
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, f.Content, mode)); err != nil {
			return err
		}
	}
	return os.Chdir(dir)
}
