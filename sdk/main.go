package raygo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// WorkerEnv names the environment variable that tells a program that it is a worker. Its value is
// the file descriptor of the connection to the peer.
const WorkerEnv = "RAYGO_WORKER_FD"

// After a signal, the driver has its DrainTime to return. Closing its session may then take
// closeLimit plus the cleanup time of tasks.
const (
	defaultDrain = 2500 * time.Millisecond
	closeLimit   = 500 * time.Millisecond
)

// Main runs a raygo program; call it from main. It attaches to a peer, runs driver, and exits with
// code 0. If driver fails, it prints the error on stderr and exits with 1. In a worker process,
// Main serves tasks instead and never returns.
//
// SIGINT and SIGTERM cancel the contexts of the driver and its tasks. The process then exits with
// code 130, at the latest half a second after [DrainTime] and [CleanupTime]. A second signal ends it
// at once. The driver's context is also cancelled when the session is over; see Session.Done.
func Main(driver func(ctx context.Context) error, opts ...InitOption) {
	ServeIfWorker(opts...)
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() {
		stop() // the next signal is not caught
		if submitted() {
			return // its peer times its stop
		}
		conf, _ := newConfig(opts)
		time.Sleep(conf.drain) // on its own, because a sum with the longest duration would overflow
		time.Sleep(closeLimit + ipc.CleanupOf(conf.cleanup))
		os.Exit(signalled)
	})
	err := runDriver(ctx, driver, opts)
	switch {
	case ctx.Err() != nil:
		if err != nil && !errors.Is(err, context.Canceled) {
			complain(err)
		}
		os.Exit(signalled)
	case err != nil:
		complain(err)
		os.Exit(1)
	}
	os.Exit(0)
}

// signalled is the exit code of a driver that a signal ended.
const signalled = 130

// runDriver opens a session, runs driver in it and closes it. After ctx has ended it waits at most
// its DrainTime for driver, except in a submitted program.
func runDriver(ctx context.Context, driver func(ctx context.Context) error, opts []InitOption) (err error) {
	sctx, s, err := Init(ctx, opts...)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.end(goodbye(ctx, err))) }()
	sctx, over := context.WithCancelCause(sctx)
	defer context.AfterFunc(s.ctx, func() { over(s.Err()) })()
	done := make(chan error, 1)
	go func() {
		err := errors.New("the driver ended its goroutine (runtime.Goexit) without returning")
		defer func() { done <- err }()
		err = driver(sctx)
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	if submitted() {
		return <-done
	}
	conf, _ := newConfig(opts) // Init has checked them.
	select {
	case err := <-done:
		return err
	case <-time.After(conf.drain):
		return fmt.Errorf("the driver did not end within %s of the signal; raygo.DrainTime gives it longer", conf.drain)
	}
}

// goodbye describes how a driver ended: by a signal (which cancels ctx), with an error, or
// successfully.
func goodbye(ctx context.Context, err error) *ipc.Goodbye {
	switch {
	case ctx.Err() != nil:
		return &ipc.Goodbye{State: ipc.JobStopped, Reason: "the driver was interrupted by a signal"}
	case err != nil:
		return &ipc.Goodbye{State: ipc.JobFailed, Reason: clip(err.Error(), ipc.MaxReason)}
	}
	return &ipc.Goodbye{State: ipc.JobFinished}
}

// clip truncates text to the given number of bytes.
func clip(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "")
}

// Init attaches to a peer and returns a context that carries the session. Use it instead of Main in
// tests, and in programs that handle signals and exit themselves. Close the session when done.
//
// In a worker process, Init serves tasks and never returns. So call it before anything that a
// worker should not do. If a task starts its own program again, and names no peer, that process
// joins the task's job.
func Init(ctx context.Context, opts ...InitOption) (context.Context, *Session, error) {
	ServeIfWorker(opts...)
	submitIfAsked(opts)
	conf, err := newConfig(opts)
	if err != nil {
		return nil, nil, err
	}
	if submitted() {
		return joinSubmitted(ctx, conf)
	}
	s, err := joinOrOpen(ctx, conf)
	if err != nil {
		return nil, nil, err
	}
	return WithSession(ctx, s), s, nil
}

// ServeIfWorker serves tasks and never returns if a peer has started this process as a worker.
// Otherwise it does nothing. Make it the first line of a main function that does more than parse
// flags before [Main] or [Init], such as reading a configuration file that other machines lack.
//
// Workers then skip the rest of main, so pass settings to tasks as arguments. Of the options, only
// [WithSpans] applies to workers.
func ServeIfWorker(opts ...InitOption) {
	fd := os.Getenv(WorkerEnv)
	if fd == "" {
		return
	}
	_ = os.Unsetenv(WorkerEnv)
	s, err := attachWorker(fd, workerConfig(opts))
	if err != nil {
		fmt.Fprintln(os.Stderr, "raygo worker:", err)
		os.Exit(1)
	}
	s.worker.serve()
}

// attachWorker attaches as a worker, over the inherited socket whose descriptor is fd.
func attachWorker(fd string, conf config) (*attachment, error) {
	n, err := strconv.Atoi(fd)
	if err != nil {
		return nil, fmt.Errorf("$%s is %q, not a descriptor", WorkerEnv, fd)
	}
	syscall.CloseOnExec(n)
	f := os.NewFile(uintptr(n), "peer")
	c, err := net.FileConn(f)
	_ = f.Close()
	if err != nil {
		return nil, fmt.Errorf("descriptor %d of $%s: %w", n, WorkerEnv, err)
	}
	u, ok := c.(*net.UnixConn)
	if !ok {
		return nil, fmt.Errorf("descriptor %d of $%s is not a unix socket", n, WorkerEnv)
	}
	return attach(context.Background(), ipc.NewConn(u, connLimit), ipc.RoleWorker, conf, nil)
}
