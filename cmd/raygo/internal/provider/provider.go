// Package provider adds and removes machines: by SSH, by Slurm, or by the user's own two commands.
//
// A provider knows nothing of peers or tokens. It gets a shell script to run on the machine, and keeps that off all
// command lines, because it holds a secret. A machine is known by the name that the caller chose. So the caller can
// persist the name first, and remove the machine after a crash at any point.
//
// Slurm's --clusters and $SLURM_CLUSTERS are remembered for squeue and scancel, and the user's SQUEUE_ and SCANCEL_
// variables are ignored. While jobs stay queued, the pause between calls of squeue grows from 5 seconds to a minute.
package provider

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"
)

// Provider is a source of machines. Its methods may be called concurrently for different machines.
type Provider interface {
	// Add makes a machine run a POSIX shell script, and does not wait for the script to end. If the
	// provider knows where raygo-peer is on that machine, the script finds the path in $peer.
	Add(ctx context.Context, m Machine, script string) error
	// Look returns the state of each of the machines, by name.
	Look(ctx context.Context, machines []Machine) (map[string]State, error)
	// Remove ends a machine's script, waits for that, and returns the end of its output if that
	// is known. It is no error if the machine has ended or was never added.
	Remove(ctx context.Context, m Machine) (output string, err error)
}

// Machine identifies one run of a script. A host that is added again is a new Machine.
type Machine struct {
	// Name consists of letters, digits and dashes. The caller chooses it, and never uses it twice.
	Name string `json:"name"`
	// Host is the destination for ssh. It is empty with other providers.
	Host string `json:"host,omitempty"`
}

// String is what messages call the machine.
func (m Machine) String() string {
	if m.Host != "" {
		return m.Host
	}
	return m.Name
}

// State is what a provider knows of a machine.
type State string

// The states of a machine.
const (
	Unknown State = ""
	Queued  State = "queued"
	Running State = "running"
	Ended   State = "ended"
)

// lookAtOnce bounds the programs that one Look runs at a time.
const lookAtOnce = 32

// lookAtEach calls ask concurrently for each machine, and returns the states by the machines'
// names. A machine whose answer does not begin with a state is left out, and so is Unknown.
func lookAtEach(machines []Machine, ask func(Machine) string) map[string]State {
	states, turns := map[string]State{}, make(chan struct{}, lookAtOnce)
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, m := range machines {
		turns <- struct{}{}
		asking.Go(func() {
			words := strings.Fields(strings.ToLower(ask(m)))
			<-turns
			mu.Lock()
			defer mu.Unlock()
			if len(words) > 0 && slices.Contains([]State{Queued, Running, Ended}, State(words[0])) {
				states[m.Name] = State(words[0])
			}
		})
	}
	asking.Wait()
	return states
}

// OutliveLogin is shell code that sets $outlive to a prefix with which a command outlives the
// user's login, or to nothing if that is not needed or not possible. With KillUserProcesses, logind
// ends all processes of a session, even after setsid. Those under the user's own service manager
// stay, but only if lingering is enabled for the user.
const OutliveLogin = `outlive='systemd-run --user --scope --quiet'
[ -n "${XDG_SESSION_ID:-}" ] && [ -e "/var/lib/systemd/linger/$(id -un)" ] &&
	$outlive true </dev/null >/dev/null 2>&1 || outlive=
`

// LingerAdvice is the message for a user whose process may have been ended by logind at logout.
const LingerAdvice = "if the machine ends processes at logout (KillUserProcesses), run 'loginctl enable-linger' on it"

// Quote makes text one word for a POSIX shell.
func Quote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// command prepares a program that the terminal's signals do not reach, and that ends with its children
// when ctx does.
func command(ctx context.Context, name string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, name, args...)
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGTERM) }
	c.WaitDelay = 2 * time.Second
	return c
}

// output runs a program and returns its stdout. An error has the end of its stderr.
func output(ctx context.Context, stdin io.Reader, name string, args ...string) (string, error) {
	return outputOf(command(ctx, name, args...), stdin)
}

// outputOf is like output, for a command that the caller has prepared.
func outputOf(c *exec.Cmd, stdin io.Reader) (string, error) {
	var out, errOut bytes.Buffer
	c.Stdin, c.Stdout, c.Stderr = stdin, &out, &errOut
	// Success counts also if a child, such as ssh's ControlMaster, keeps the pipes open.
	if err := c.Run(); err != nil && (c.ProcessState == nil || !c.ProcessState.Success()) {
		return "", failed(c.Args[0], err, lastLines(errOut.String()))
	}
	return out.String(), nil
}

// failed returns the error for a program named what, with its output if it printed any.
func failed(what string, err error, output string) error {
	if output == "" {
		return fmt.Errorf("%s: %w", what, err)
	}
	return fmt.Errorf("%s: %w: %s", what, err, output)
}

// lastLines joins the last two lines of a text into one. The last alone is not enough, because
// programs tend to print advice after their error.
func lastLines(text string) string {
	lines := strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' })
	return strings.Join(lines[max(0, len(lines)-2):], "; ")
}

// Tail returns the last two lines of a file joined into one, or "" if it cannot be read.
func Tail(path string) string {
	const most = 1024
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	_, _ = f.Seek(-most, io.SeekEnd) // a shorter file is read from its start
	b, _ := io.ReadAll(io.LimitReader(f, most))
	return lastLines(string(b))
}
