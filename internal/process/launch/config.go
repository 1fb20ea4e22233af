package launch

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/process/cgroup"
)

// ErrStopped is wrapped by Start when the launcher has ended or is ending.
var ErrStopped = errors.New("the launcher has stopped")

// Limits of what is kept of a worker's output.
const (
	// MaxLine is the longest line that is passed on in one piece; longer ones
	// are split.
	MaxLine = 64 << 10
	// TailLines and TailBytes bound Exit.StderrTail.
	TailLines = 20
	TailBytes = 8 << 10
	// MaxLog bounds the log files of one worker and stream: two halves, of which
	// the older is dropped.
	MaxLog = 16 << 20
	// MaxLogFiles bounds the files in Config.LogDir; the oldest go first.
	MaxLogFiles = 512
)

// Config says where workers live and how far they are isolated.
type Config struct {
	// TempDir is where the launcher makes its own directory, with one for each job
	// in it, which holds the job's TMPDIR. Default: os.TempDir().
	TempDir string
	// LogDir takes each worker's output, made when missing. "" keeps none.
	LogDir string
	// Hide lists the files and directories that workers must not see, such as keys.
	// Those of TierProcessGroup see them.
	Hide []string
	// HideFromOthers adds to Hide for the jobs that are not Spec.Own.
	HideFromOthers []string
	// HideAlso, if set, adds to Hide. It is called anew for each job that is confined, so it can
	// make directories first: namespaces hide only what is there when the job begins.
	HideAlso func() []string
	// MaxTier is the strongest tier to use. Default: TierUser.
	MaxTier Tier
	// DataLimit bounds a worker's private memory (RLIMIT_DATA) in bytes; 0 does
	// not bound it.
	DataLimit int64
	// HasGPUs says that the machine has GPUs: workers that asked for none then
	// get an empty CUDA_VISIBLE_DEVICES.
	HasGPUs bool
	// Groups is the control group tree that enforces Spec.Memory. Without it, memory is not
	// limited.
	Groups *cgroup.Tree
	// Logger gets the launcher's warnings. Default: discard.
	Logger *slog.Logger
}

func (c *Config) complete() error {
	if c.TempDir == "" {
		c.TempDir = os.TempDir()
	}
	if c.MaxTier == "" {
		c.MaxTier = TierUser
	}
	if c.MaxTier.rank() == 0 {
		return fmt.Errorf("launch: no such tier %q: want one of %v", c.MaxTier, Tiers)
	}
	if c.DataLimit < 0 {
		return fmt.Errorf("launch: data limit %d is negative", c.DataLimit)
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return nil
}

// Spec describes one worker.
type Spec struct {
	// Program is what to run. Start keeps a reference of its own.
	Program *Program
	// Job is the job the worker belongs to; it names the log files.
	Job model.JobID
	// Trusted lets the workers do all that the peer may. Like Own and Least, it must be the same for
	// all workers of a job.
	Trusted bool
	// Own runs the workers as the peer's user, in the strongest tier that leaves them that user's
	// files. If that is weaker than Least, they get the launcher's tier, as other jobs do.
	Own   bool
	Least Tier
	// Serve, if set, takes each connection to the job's socket, and must not block. That of the job's first worker
	// counts.
	Serve func(Caller)
	// Script gives the process a cell of its own: see [Script]. It is the name of one more variable that gets the
	// socket's path.
	Script string
	// Cleanup is how long the job's workers may outlive a peer that is killed.
	Cleanup time.Duration
	// Driver is the driver's environment, as KEY=value. If it is empty, the worker gets a few basic
	// variables from the peer. Away means that the driver is on another machine, so its
	// machine-specific variables are left out.
	Driver []string
	Away   bool
	// Ambient names the variables in Driver that the driver's own peer has too, with the same values. They come with
	// that machine, and were not set for this program.
	Ambient []string
	// Private has patterns for the variables that the program keeps from its tasks.
	Private []string
	// Changed has the variables that a submitted program has changed since it began, on whatever machine.
	Changed map[string]string
	// Env is set on top of that.
	Env map[string]string
	// Adjust, if set, changes the environment after that.
	Adjust func(vars map[string]string)
	// Show lists directories that workers may read although they lie in hidden or closed ones. It
	// must be the same for all workers of a job. With Show, Program is not shown under its name.
	Show []string
	// Memory is what the worker and all that it starts may use together, in bytes,
	// besides what any worker needs to run; 0 does not bound it.
	Memory int64
	// GPUIDs become CUDA_VISIBLE_DEVICES.
	GPUIDs []string
	// GPUsByBus says that they are numbers in the order of the PCI bus, which is not CUDA's default.
	GPUsByBus bool
	// GPULimit has device variables, as NAME=VALUE, that count as if the peer had been started with them.
	GPULimit []string
	// AMD says that they are AMD's, and become HIP_VISIBLE_DEVICES too.
	AMD bool
	// Accelerators has the IDs of the worker's other devices, by resource.
	Accelerators map[string][]string
	// PeersTPUs counts the TPU chips that the peer offers.
	PeersTPUs int
	// PeerHasGPUs says that the peer offers GPUs, so workers join the groups of their devices.
	PeerHasGPUs bool
	// Dir is the working directory. If it is "" or hidden, that is jobdir.Work in the job's directory.
	Dir string
	// JobDir provides the job's directory, which then outlasts its workers. It must be below elsewhere, unless that
	// is empty. release is called when they have all ended. Without JobDir, the directory is temporary.
	JobDir func(elsewhere string) (dir string, release func(), err error)
	// Prepare, if set, is called with that directory and the workers' user before the process starts.
	Prepare func(dir string, user int)
	// Moved says that Dir stands in for a directory that SandboxHandle.Sees has ruled out.
	Moved bool
	// Args follow the program's name.
	Args []string
	// Forks says that the program can serve as a fork server, from which such workers are forked.
	Forks bool
	// Auxiliary says that the process only prepares for workers, as an installer does.
	Auxiliary bool
	// ByEnv says that Program is env(1), which runs the command in Args.
	ByEnv bool
	// Name is the worker's argv[0]. Default: the program's path.
	Name string
	// Output is called for each line that the worker writes, without the newline, one call at a
	// time per stream. It must not keep line.
	Output func(stderr bool, line []byte)
	// OutputPart, if set, gets the beginning of a line that is very long or has stood still for a second. Output
	// then gets the rest, which may be empty. Without it, Output gets each part as a line.
	OutputPart func(stderr bool, text []byte)
	// BeforeOutput, if set, is called while bytes wait in a stream, before they are read. It may call endLine, which
	// passes on the stream's unfinished line. For one stream, no two calls of it, Output or OutputPart overlap.
	BeforeOutput func(stderr bool, endLine func())
}

// Exit says how a process ended.
type Exit struct {
	// Code is the exit code; -1 when a signal ended the process.
	Code int
	// Signal is the signal's name, "" when the process exited by itself.
	Signal string
	// OutOfMemory says that it was ended because it used more than Spec.Memory.
	OutOfMemory bool
	// StderrTail is the end of what it wrote to standard error.
	StderrTail []string
}

// String is "exit code 3" or "killed by signal terminated".
func (e Exit) String() string {
	if e.Signal != "" {
		return "killed by signal " + e.Signal
	}
	return fmt.Sprintf("exit code %d", e.Code)
}

// Report is String with the end of standard error.
func (e Exit) Report() string {
	if len(e.StderrTail) == 0 {
		return e.String()
	}
	return e.String() + "; its last output on stderr:\n" + strings.Join(e.StderrTail, "\n")
}

// EnvProgram is the Program of a Spec with ByEnv. It finds a command with the worker's own $PATH and rights, and runs
// scripts too.
const EnvProgram = "/usr/bin/env"
