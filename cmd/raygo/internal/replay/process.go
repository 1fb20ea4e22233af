package replay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/raygo/raygo/internal/bundle"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/platform"
)

// process is a worker of the program, started as a peer starts one.
type process struct {
	cmd *exec.Cmd
	// conn is our end of the socket on which the worker talks to what it takes for its peer.
	conn *ipc.Conn
	// done receives the result of cmd.Wait. Whoever takes it puts it back for the next reader.
	done chan error
}

// workerFD is the descriptor at which the worker finds its socket. It is the first that os/exec
// passes on after the standard ones.
const workerFD = 3

// workerCommand returns the command that starts a worker of the program. It may write files that
// the worker needs into dir.
func workerCommand(ctx context.Context, spec *ipc.ReplaySpec, dir string, errOut io.Writer) (*exec.Cmd, error) {
	if spec.Python != nil {
		return pythonWorker(ctx, spec, dir, errOut)
	}
	cmd := exec.Command(spec.Program)
	if len(spec.Command) > 0 {
		cmd.Args = spec.Command
	}
	cmd.Env = environment(spec.Env)
	if spec.WorkingDir != "" {
		files, err := bundle.UnpackFile(archiveOf(spec, spec.WorkingDir), dir, "program", -1)
		if err != nil {
			return nil, fmt.Errorf("unpack the job's working directory: %w", err)
		}
		cmd.Dir = filepath.Join(files, bundle.Work)
	}
	return cmd, nil
}

// archiveOf returns the path at which the peer keeps an archive of the job.
func archiveOf(spec *ipc.ReplaySpec, cid string) string {
	return filepath.Join(filepath.Dir(spec.Program), filepath.Base(cid))
}

// startProcess starts cmd as a worker, connected to us by a socket pair. The caller must call end.
func startProcess(cmd *exec.Cmd, out, errOut io.Writer) (*process, error) {
	c, theirs, err := platform.SocketPair()
	if err != nil {
		return nil, fmt.Errorf("make a socket for the process: %w", err)
	}
	defer theirs.Close()
	cmd.Stdout, cmd.Stderr = out, errOut
	cmd.ExtraFiles = []*os.File{theirs}
	// In a session of its own it may read our terminal, which a mere process group may not.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		_ = c.Close()
		return nil, fmt.Errorf("start the program: %w", err)
	}
	p := &process{cmd: cmd, conn: ipc.NewConn(c, 0), done: make(chan error, 1)}
	go func() { p.done <- cmd.Wait() }() // ends with the process; end waits for it
	return p, nil
}

// keepTerminal returns a function that restores the settings of in, if that is a terminal. A debugger
// that is killed at its prompt leaves them changed.
func keepTerminal(in io.Reader) (restore func()) {
	if f, ok := in.(*os.File); ok {
		if state, err := term.GetState(int(f.Fd())); err == nil {
			return func() {
				if now, err := term.GetState(int(f.Fd())); err == nil && *now != *state {
					_ = term.Restore(int(f.Fd()), state)
				}
			}
		}
	}
	return func() {}
}

// serial makes w safe for concurrent writes by us and the process. A file is returned as it is, so
// that the process can inherit it.
func serial(w io.Writer) io.Writer {
	if _, ok := w.(*os.File); ok {
		return w
	}
	return &serialWriter{w: w}
}

type serialWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (s *serialWriter) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.w.Write(b)
}

// environment returns our environment plus the task's. It drops our RAYGO_ variables, which could
// lead to a real peer.
func environment(task map[string]string) []string {
	var env []string
	for _, kv := range os.Environ() {
		if !strings.HasPrefix(kv, "RAYGO_") {
			env = append(env, kv)
		}
	}
	for k, v := range task {
		env = append(env, k+"="+v)
	}
	return append(env, fmt.Sprintf("RAYGO_WORKER_FD=%d", workerFD))
}

// end kills the process and its process group, and returns the result of waiting for it.
func (p *process) end() error {
	_ = p.conn.Close()
	_ = unix.Kill(-p.cmd.Process.Pid, unix.SIGKILL)
	err := <-p.done
	p.done <- err
	return err
}

// exited waits until the process has ended by itself, and returns an error that tells the user how.
// It never returns nil, since a worker should not exit during a call.
func (p *process) exited() error {
	err := <-p.done
	p.done <- err
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return fmt.Errorf("the process ended with %w", exit)
	}
	return errors.New("the process ended with exit code 0")
}
