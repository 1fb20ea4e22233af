package raygo

import (
	"context"
	"errors"
	"os"

	"github.com/raygo/raygo/sdk/ipc"
)

// A peer of the last release gives a submitted program no socket. There the program runs inside its
// worker, and its calls are those of the task. This file goes when such peers are no longer supported.

// script connects the task to the goroutine that called Main or Init.
var script struct {
	began chan context.Context
	ended chan error
}

// runInWorker lets the program's driver run with the task's context, and returns the driver's
// error.
func runInWorker(ctx context.Context, folder *ipc.Folder) error {
	if len(folder.Command) > 0 {
		return errors.New("this peer's release cannot run a submitted command: upgrade it")
	}
	script.began <- ctx
	return <-script.ended
}

// beginScript serves the peer in the background, and returns a session once the script's task runs. Its
// calls are that task's.
func beginScript(ctx context.Context, fd string, opts []InitOption) (context.Context, *Session) {
	_ = os.Unsetenv(ipc.ScriptVariable)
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
