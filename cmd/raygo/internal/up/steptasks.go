package up

import (
	"context"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// runsOnce reports whether this process has merely inherited the variables of a step's first task,
// and so has no other copies. That is so if it was typed in the shell of srun --pty, or is in a
// batch job that was submitted from a step. The variables alone cannot tell, since Slurm hands them
// all on to later steps and jobs.
func runsOnce(getenv func(string) string, proc fs.FS) bool {
	task := getenv("SLURM_TASK_PID")
	daemon, _ := parentAndTerminal(proc, task)
	title, _ := fs.ReadFile(proc, daemon+"/cmdline") // a site may hide the processes of other users
	command, _ := fs.ReadFile(proc, task+"/cmdline")
	if strings.Contains(string(title), ".batch]") || strings.Contains(string(command), "/slurm_script\x00") {
		return true
	}
	_, hasTerminal := parentAndTerminal(proc, "self")
	return getenv("SLURM_PTY_PORT") != "" && hasTerminal && task != strconv.Itoa(os.Getpid())
}

// parentAndTerminal returns the ID of a process's parent, and whether it has a controlling terminal.
func parentAndTerminal(proc fs.FS, pid string) (parent string, hasTerminal bool) {
	stat, _ := fs.ReadFile(proc, pid+"/stat") // empty if there is no such process
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	if len(fields) < 5 {
		return "", false
	}
	return fields[1], fields[4] != "0"
}

// surplusTimeout is how long a surplus task, one that is not the first on its node, looks for that first task, which
// may have ended already.
const surplusTimeout = 5 * time.Second

// socket is the path at which this node's surplus tasks wait for its first.
func (s *Step) socket() string {
	return filepath.Join(filepath.Dir(ipc.DefaultSocket()), fmt.Sprintf("step-%s.%d", s.Name, s.Node))
}

// HoldSurplus is called by the first task on a node. It keeps the node's other tasks waiting in
// Idle until the result is closed.
func (s *Step) HoldSurplus() (io.Closer, error) {
	if err := os.MkdirAll(filepath.Dir(s.socket()), 0o700); err != nil {
		return nil, err
	}
	if err := ipc.CheckSocketDir(s.socket()); err != nil {
		return nil, err
	}
	return net.Listen("unix", s.socket()) // they wait in its backlog
}

// Idle makes a surplus task wait until the first task on its node has ended. The task must not exit
// earlier, because with WaitTime or --wait, srun kills a whole step soon after any of its tasks
// ends.
func (s *Step) Idle(ctx context.Context) {
	var first net.Conn
	found := poll(ctx, surplusTimeout, func() bool {
		if ipc.CheckSocketDir(s.socket()) == nil {
			first, _ = net.Dial("unix", s.socket()) // nil until it listens
		}
		return first != nil
	})
	if found {
		defer first.Close()
		defer context.AfterFunc(ctx, func() { first.Close() })()
		_, _ = io.Copy(io.Discard, first) // it ends with a reset
	}
}
