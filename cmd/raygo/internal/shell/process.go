package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/process/launch/cell"
)

// endGrace is how long a command may take to exit after SIGTERM. It is also how long its background
// processes may keep each of its output streams open after it has exited.
const endGrace = 2 * time.Second

// execute runs a command in dir, with root in place of each rootMark. When it returns, the
// processes of the command have been killed, and their output is in out and errOut. A command that
// fails is not an error: the result describes it.
func execute(ctx context.Context, c *Call, root, dir string, out, errOut io.Writer) (Ended, error) {
	if _, err := os.Stat(dir); err != nil {
		return Ended{}, fmt.Errorf("enter the working directory on the peer: %w", err)
	}
	stdout, err := newCapture(out, c.Most)
	if err != nil {
		return Ended{}, err
	}
	defer func() { _ = stdout.close() }() // its error is reported below
	stderr, err := newCapture(errOut, c.Most)
	if err != nil {
		return Ended{}, err
	}
	defer func() { _ = stderr.close() }()

	limited, cancel := context.WithCancel(ctx)
	defer cancel()
	if c.Timeout > 0 {
		defer time.AfterFunc(c.Timeout, cancel).Stop()
	}
	var e Ended
	var cmd *exec.Cmd
	// In a group of its own, a command's "kill 0" spares the worker. But it must not outlive the worker there.
	apart := cell.CanBeTied()
	signalIdle := func(sig syscall.Signal) bool {
		if apart {
			return cmd.Process != nil && signalGroup(cmd.Process.Pid, sig)
		}
		// Only a worker leads its group, which then has only the processes of its task.
		return syscall.Getpgrp() == os.Getpid() && signalGroup(os.Getpid(), sig)
	}
	run := func(args []string) error {
		cmd = exec.CommandContext(limited, args[0], args[1:]...)
		cmd.Dir, cmd.Stdout, cmd.Stderr = dir, stdout.writer, stderr.writer
		cmd.Env = slices.Concat(environ(os.Environ()), rooted(c.Env, root), []string{"PWD=" + dir})
		cmd.Cancel = func() error {
			e.TimedOut = true
			signalIdle(syscall.SIGTERM)
			return os.ErrProcessDone // let Wait report the exit status
		}
		cmd.WaitDelay = endGrace
		// A parent-death signal is sent when the thread that started the process ends.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		cmd.SysProcAttr = platform.TiedToParent(syscall.SIGKILL)
		cmd.SysProcAttr.Setpgid = apart
		return cmd.Run()
	}
	args := rooted(c.Args, root)
	if _, err := exec.LookPath(args[0]); err != nil && c.Portable {
		args = shellCommand("sh", args[len(args)-1], true)
	}
	args[0] = findProgram(args[0], dir)
	e.Began = time.Now()
	if err = run(args); errors.Is(err, syscall.ENOEXEC) { // a script without #!, as a shell would run it
		err = run(append([]string{"sh"}, args...))
	}
	e.Took = time.Since(e.Began)
	e.TimedOut = e.TimedOut || errors.Is(err, context.Canceled)
	e.describe(err, c.Args[0])

	e.Orphans = !stdout.closedWithin(endGrace) || !stderr.closedWithin(endGrace)
	e.Orphans = signalIdle(syscall.SIGKILL) || e.Orphans
	if err := errors.Join(stdout.close(), stderr.close()); err != nil {
		return e, fmt.Errorf("keep the command's output on the peer: %w", err)
	}
	e.Cutoff = stdout.cut || stderr.cut
	return e, ctx.Err()
}

// describe sets the exit code from the error of running a program.
func (e *Ended) describe(err error, program string) {
	var exit *exec.ExitError
	switch {
	case err == nil:
	case errors.As(err, &exit):
		e.Code = exit.ExitCode()
		if ws, ok := exit.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
			e.Signal = int(ws.Signal())
			e.Code, e.Why = 128+e.Signal, "ended by signal: "+ws.Signal().String()
		}
	case errors.Is(err, exec.ErrNotFound), errors.Is(err, os.ErrNotExist):
		e.Code, e.Why = 127, fmt.Sprintf("command %q is not on that machine", strings.TrimPrefix(program, rootMark))
		if strings.Contains(program, "/") {
			e.Why += ", or the interpreter on its #! line is not"
		}
	default:
		e.Code, e.Why = 126, err.Error()
	}
}

// findProgram returns the name by which to start program. A bare name that is not on the PATH, but
// is a file in dir, gets the prefix "./".
func findProgram(program, dir string) string {
	if strings.Contains(program, "/") {
		return program
	}
	if _, err := exec.LookPath(program); err != nil && isRegular(filepath.Join(dir, program)) {
		return "./" + program
	}
	return program
}

func isRegular(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}

// rooted returns a copy of words in which root, the directory that has the copies of the user's
// files, replaces each rootMark.
func rooted(words []string, root string) []string {
	out := make([]string, len(words))
	for i, word := range words {
		out[i] = strings.ReplaceAll(word, rootMark, root)
	}
	return out
}

// environ removes the RAYGO_ variables, so that a command does not act as a worker.
func environ(all []string) []string {
	return slices.DeleteFunc(all, func(kv string) bool { return strings.HasPrefix(kv, "RAYGO_") })
}

// signalGroup signals the processes of a group but this one, and reports whether one was alive.
func signalGroup(group int, sig syscall.Signal) (found bool) {
	self := os.Getpid()
	for _, pid := range platform.PIDs() {
		if pid == self {
			continue
		}
		if g, err := syscall.Getpgid(pid); err == nil && g == group {
			p, err := platform.LookUp(pid)
			found = found || (err == nil && !p.Exiting)
			_ = syscall.Kill(pid, sig)
		}
	}
	return found
}

// capture collects the stdout or stderr of a command through a pipe. If the command wrote to a file
// instead, we would not notice a full disk, and "tee /dev/stderr" would truncate the file.
type capture struct {
	// reader and writer are the ends of the pipe. The command inherits writer.
	reader, writer *os.File
	to             io.Writer
	// room is how many more bytes are passed on to the writer to. It is negative if there is no
	// limit.
	room int64
	// copied is closed when the goroutine that reads the pipe has ended.
	copied chan struct{}
	// close ends the copying once all that was written so far has been read, and returns err. It
	// may be called more than once.
	close func() error

	// cut says that bytes were dropped for lack of room. It and err may be read once copied is closed.
	cut bool
	err error
}

// newCapture starts to copy from a new pipe into to. It keeps the first most bytes, or all if most
// is 0.
func newCapture(to io.Writer, most int64) (*capture, error) {
	reader, writer, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	c := &capture{reader: reader, writer: writer, to: to, room: most, copied: make(chan struct{})}
	if most == 0 {
		c.room = -1
	}
	c.close = sync.OnceValue(func() error {
		_ = writer.Close()
		_ = reader.SetReadDeadline(time.Now())
		<-c.copied
		return c.err
	})
	go c.copy()
	return c, nil
}

// copy reads the pipe until all writers have closed it, or until close interrupts it.
func (c *capture) copy() {
	defer close(c.copied)
	defer c.reader.Close()
	if _, c.err = io.Copy(c, c.reader); !errors.Is(c.err, os.ErrDeadlineExceeded) {
		return
	}
	// A process that has left the group may hold the pipe for ever. Take what is in it.
	_ = c.reader.SetReadDeadline(time.Time{})
	_, c.err = io.CopyN(c, c.reader, int64(platform.Unread(c.reader.Fd())))
}

// closedWithin closes our own writing end, and reports whether all processes of the command close
// theirs within d.
func (c *capture) closedWithin(d time.Duration) bool {
	_ = c.writer.Close()
	select {
	case <-c.copied:
		return true
	case <-time.After(d):
		return false
	}
}

// Write takes all of b, and keeps what there is room for.
func (c *capture) Write(b []byte) (int, error) {
	keep := b
	if c.room >= 0 {
		if int64(len(b)) > c.room {
			keep, c.cut = b[:c.room], true
		}
		c.room -= int64(len(keep))
	}
	_, err := c.to.Write(keep)
	return len(b), err
}
