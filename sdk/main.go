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

	"github.com/raygo/raygo/sdk/ipc"
)

// WorkerEnv names the environment variable by which a peer tells a program that
// it is a worker: the number of the descriptor that leads to the peer.
const WorkerEnv = "RAYGO_WORKER_FD"

// How long a driver that was told to end may take until its session is closed, and
// the process until it is gone, beside what tasks have to clean up.
const (
	driverLimit  = 2500 * time.Millisecond
	processLimit = 3 * time.Second
)

// Main is what a program's main function calls. In the process that was started
// by hand it attaches to a peer, runs driver, and exits: with 0, or with 1 and
// the error on stderr. SIGINT and SIGTERM end the contexts of the driver and of the
// job's tasks, which have a moment to clean up (see CleanupTime); the process is gone
// within 5 seconds, with code 130, and a second signal ends it at once. The driver's
// context also ends when the session is over, see Session. In a worker Main serves tasks
// and never returns.
func Main(driver func(ctx context.Context) error, opts ...InitOption) {
	if fd := os.Getenv(WorkerEnv); fd != "" {
		serveWorker(fd, opts)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, func() {
		stop() // the next signal is not caught
		conf, _ := newConfig(opts)
		time.Sleep(processLimit + ipc.CleanupOf(conf.cleanup))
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
	select {
	case err := <-done:
		return err
	case <-time.After(driverLimit):
		return fmt.Errorf("the driver did not end within %s of the signal", driverLimit)
	}
}

// goodbye says how a driver ended: by a signal, which cancelled ctx, with an
// error, or well.
func goodbye(ctx context.Context, err error) *ipc.Goodbye {
	switch {
	case ctx.Err() != nil:
		return &ipc.Goodbye{State: ipc.JobStopped, Reason: "the driver was interrupted by a signal"}
	case err != nil:
		return &ipc.Goodbye{State: ipc.JobFailed, Reason: clip(err.Error(), ipc.MaxReason)}
	}
	return &ipc.Goodbye{State: ipc.JobFinished}
}

// clip is the beginning of a text, in at most so many bytes.
func clip(text string, most int) string {
	if len(text) <= most {
		return text
	}
	return strings.ToValidUTF8(text[:most], "")
}

// Init is Main for programs that keep their own main function, and for tests: it
// attaches to a peer and gives a context that carries the session. In a worker
// it serves tasks and never returns, so call it before anything that a worker
// should not do.
func Init(ctx context.Context, opts ...InitOption) (context.Context, *Session, error) {
	if fd := os.Getenv(WorkerEnv); fd != "" {
		serveWorker(fd, opts)
	}
	conf, err := newConfig(opts)
	if err != nil {
		return nil, nil, err
	}
	s, err := openSession(ctx, conf)
	if err != nil {
		return nil, nil, err
	}
	return WithSession(ctx, s), s, nil
}

// serveWorker is a worker's life. It does not return.
func serveWorker(fd string, opts []InitOption) {
	_ = os.Unsetenv(WorkerEnv)
	s, err := attachWorker(fd, workerConfig(opts))
	if err != nil {
		fmt.Fprintln(os.Stderr, "raygo worker:", err)
		os.Exit(1)
	}
	s.worker.serve()
}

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
