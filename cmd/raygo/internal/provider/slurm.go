package provider

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
)

// Slurm runs each script as a batch job on one node. The job has the machine's name.
type Slurm struct {
	// Args are the user's arguments for sbatch.
	Args []string
	// Peer is the path of raygo-peer. The nodes must have it at the same path, or else on their
	// PATH.
	Peer string
	// Logs is the folder for the jobs' output.
	Logs string

	// Clusters names the Slurm clusters that jobs may go to, separated by commas, where "" means
	// the local one. If it is nil, Args and the environment decide.
	Clusters *string

	// mu guards the fields below, by which concurrent calls of Remove share one run of squeue.
	mu sync.Mutex
	// cancelled has the last known state of each cancelled job whose end Remove has not seen yet.
	cancelled map[Machine]State
	// looked is when squeue last answered about those jobs.
	looked time.Time
}

// flagsOf yields each of sbatch's arguments as if it were a flag with a value. The value is the
// rest of the argument, as in --nodes=1 or -N1, or else the next argument.
func flagsOf(args []string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for i, arg := range args {
			flag, value, joined := strings.Cut(arg, "=")
			if !strings.HasPrefix(arg, "--") && len(arg) > 2 {
				flag, value, joined = arg[:2], arg[2:], true
			}
			if !joined && i+1 < len(args) {
				value = args[i+1]
			}
			if !yield(flag, value) {
				return
			}
		}
	}
}

// ClustersOf returns the clusters that sbatch would choose from, with these arguments and this environment.
func ClustersOf(args []string) string {
	clusters := cmp.Or(os.Getenv("SBATCH_CLUSTERS"), os.Getenv("SLURM_CLUSTERS"))
	for flag, value := range flagsOf(args) {
		if flag == "-M" || flag == "--clusters" || flag == "--cluster" {
			clusters = value
		}
	}
	return clusters
}

// CheckArgs refuses arguments of sbatch that conflict with how machines are managed: each job must
// be one node, and must have the name that raygo gives it.
func CheckArgs(args []string) error {
	if ClustersOf(args) == "all" {
		return errors.New("sbatch's --clusters=all: name the clusters, since scancel needs them one by one")
	}
	for flag, value := range flagsOf(args) {
		switch flag {
		case "-N", "--nodes":
			if value != "1" {
				return fmt.Errorf("sbatch's %s: each job is one node; say how many with --min and --max", flag)
			}
		case "-a", "--array", "-J", "--job-name", "--wrap", "-W", "--wait", "--test-only":
			return fmt.Errorf("sbatch's %s: leave it out, since raygo names, submits and watches the jobs", flag)
		}
	}
	return nil
}

func (s *Slurm) log(m Machine) string { return filepath.Join(s.Logs, m.Name+".log") }

// hidingVariables are prefixes of the environment variables that Slurm's commands do not get. Such
// variables could hide jobs from squeue, make scancel prompt, choose other clusters, or set what
// CheckArgs refuses.
var hidingVariables = []string{
	"SQUEUE_", "SCANCEL_", "SBATCH_WAIT=", "SBATCH_ARRAY_INX=", "SBATCH_CLUSTERS=", "SLURM_CLUSTERS=",
}

// run runs one of Slurm's commands for the given clusters, whatever the user's shell has set.
func (s *Slurm) run(ctx context.Context, clusters, stdin, name string, args ...string) (string, error) {
	if clusters != "" {
		args = append([]string{"--clusters=" + clusters}, args...)
	}
	c := command(ctx, name, args...)
	c.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		begins := func(prefix string) bool { return strings.HasPrefix(variable, prefix) }
		return slices.ContainsFunc(hidingVariables, begins)
	})
	return outputOf(c, strings.NewReader(stdin))
}

func (s *Slurm) clusters() string {
	if s.Clusters == nil {
		return ClustersOf(s.Args)
	}
	return *s.Clusters
}

// sbatch submits a script through stdin. Slurm shows it only to its owner and to administrators.
func (s *Slurm) sbatch(ctx context.Context, script string, args ...string) error {
	args = append(append(args, "--nodes=1", "--no-requeue"), s.Args...)
	_, err := s.run(ctx, s.clusters(), "#!/bin/sh\n"+script, "sbatch", args...)
	return err
}

// Check asks Slurm whether it would take such a job.
func (s *Slurm) Check(ctx context.Context) error { return s.sbatch(ctx, "true\n", "--test-only") }

// Add submits the job.
func (s *Slurm) Add(ctx context.Context, m Machine, script string) error {
	return s.sbatch(ctx, "peer="+Quote(s.Peer)+"\n"+script,
		"--job-name="+m.Name, "--output="+strings.ReplaceAll(s.log(m), "%", "%%"))
}

// ownJobs is the flag that limits a command of Slurm to this user's jobs.
func ownJobs() string { return "--user=" + strconv.Itoa(os.Getuid()) }

// Look asks squeue once for all machines.
func (s *Slurm) Look(ctx context.Context, machines []Machine) (map[string]State, error) {
	states := map[string]State{}
	var names []string
	for _, m := range machines {
		states[m.Name] = Ended
		names = append(names, m.Name)
	}
	out, err := s.run(ctx, s.clusters(), "", "squeue", "--noheader", "--all", "--states=all", "--format=%j %T",
		ownJobs(), "--name="+strings.Join(names, ","))
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(out) {
		name, state, _ := strings.Cut(strings.TrimSpace(line), " ")
		if states[name] == Unknown || states[name] == Running { // a heading, or a federation's copy of the job
			continue
		}
		switch state {
		case "PENDING", "CONFIGURING", "REQUEUED", "REQUEUE_FED", "REQUEUE_HOLD", "RESV_DEL_HOLD":
			states[name] = Queued
		case "COMPLETED", "CANCELLED", "FAILED", "TIMEOUT", "NODE_FAIL", "PREEMPTED", "BOOT_FAIL", "DEADLINE",
			"OUT_OF_MEMORY", "REVOKED":
		default:
			states[name] = Running
		}
	}
	return states, nil
}

// Remove cancels the job, and waits until it has given its node back.
func (s *Slurm) Remove(ctx context.Context, m Machine) (string, error) {
	for cluster := range strings.SplitSeq(s.clusters(), ",") {
		if _, err := s.run(ctx, cluster, "", "scancel", "--quiet", ownJobs(), "--name="+m.Name); err != nil {
			return "", err
		}
	}
	const firstPause, longestPause = 250 * time.Millisecond, 5 * time.Second
	for pause := firstPause; ; pause = backoff.Next(pause, firstPause, longestPause) {
		ended, err := s.hasEnded(ctx, m, pause)
		if ended || err != nil {
			return Tail(s.log(m)), err
		}
		if !beat.Sleep(ctx, pause) {
			return "", fmt.Errorf("the job is cancelled, but has not ended: %w", ctx.Err())
		}
	}
}

// hasEnded reports whether a cancelled job has ended. Slurm's controller serves a whole site, so
// one squeue answers for all cancelled jobs, and its answer is reused while it is younger than age.
func (s *Slurm) hasEnded(ctx context.Context, m Machine, age time.Duration) (bool, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cancelled == nil {
		s.cancelled = map[Machine]State{}
	}
	if _, listed := s.cancelled[m]; !listed {
		s.cancelled[m] = Unknown
	}
	if s.cancelled[m] != Ended && time.Since(s.looked) >= age {
		states, err := s.Look(ctx, slices.Collect(maps.Keys(s.cancelled)))
		if err != nil {
			return false, err
		}
		s.looked = time.Now()
		for other := range s.cancelled {
			s.cancelled[other] = states[other.Name]
		}
	}
	if s.cancelled[m] != Ended {
		return false, nil
	}
	delete(s.cancelled, m)
	return true, nil
}
