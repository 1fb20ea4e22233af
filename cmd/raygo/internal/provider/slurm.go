package provider

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Slurm runs each script as a batch job on one node. The job has the machine's name.
type Slurm struct {
	Args []string // the user's, for sbatch
	Peer string   // raygo-peer, which the nodes have at the same path or else on their PATH
	Logs string   // the folder for the jobs' output
}

// CheckArgs refuses arguments of sbatch with which a job would not be one machine of a known name.
func CheckArgs(args []string) error {
	for i, arg := range args {
		flag, value, joined := strings.Cut(arg, "=")
		if !strings.HasPrefix(arg, "--") && len(arg) > 2 {
			flag, value, joined = arg[:2], arg[2:], true
		}
		if !joined && i+1 < len(args) {
			value = args[i+1]
		}
		switch flag {
		case "-N", "--nodes":
			if value != "1" {
				return fmt.Errorf("sbatch's %s: each job is one node; say how many with --min and --max", flag)
			}
		case "-a", "--array", "-J", "--job-name", "--wrap", "-W", "--wait", "-M", "--clusters", "--test-only":
			return fmt.Errorf("sbatch's %s: leave it out, since raygo names, submits and watches the jobs", flag)
		}
	}
	return nil
}

func (s *Slurm) log(m Machine) string { return filepath.Join(s.Logs, m.Name+".log") }

// sbatch submits a script through stdin. Slurm shows it only to its owner and to administrators.
func (s *Slurm) sbatch(ctx context.Context, script string, args ...string) error {
	args = append(append(args, "--nodes=1", "--no-requeue"), s.Args...)
	_, err := output(ctx, strings.NewReader("#!/bin/sh\n"+script), "sbatch", args...)
	return err
}

// Check asks Slurm whether it would take such a job.
func (s *Slurm) Check(ctx context.Context) error { return s.sbatch(ctx, "true\n", "--test-only") }

// Add submits the job.
func (s *Slurm) Add(ctx context.Context, m Machine, script string) error {
	return s.sbatch(ctx, "peer="+Quote(s.Peer)+"\n"+script,
		"--job-name="+m.Name, "--output="+strings.ReplaceAll(s.log(m), "%", "%%"))
}

func ownJobs() string { return "--user=" + strconv.Itoa(os.Getuid()) }

// Look asks squeue once for all machines.
func (s *Slurm) Look(ctx context.Context, machines []Machine) (map[string]State, error) {
	states := map[string]State{}
	var names []string
	for _, m := range machines {
		states[m.Name] = Ended
		names = append(names, m.Name)
	}
	out, err := output(ctx, nil, "squeue", "--noheader", "--all", "--states=all", "--format=%j %T",
		ownJobs(), "--name="+strings.Join(names, ","))
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(out) {
		name, state, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch state {
		case "PENDING", "CONFIGURING", "REQUEUED", "REQUEUE_HOLD", "RESV_DEL_HOLD":
			states[name] = Queued
		case "COMPLETED", "CANCELLED", "FAILED", "TIMEOUT", "NODE_FAIL", "PREEMPTED", "BOOT_FAIL", "DEADLINE",
			"OUT_OF_MEMORY":
		default:
			states[name] = Running
		}
	}
	return states, nil
}

// Remove cancels the job, and waits until it has given its node back.
func (s *Slurm) Remove(ctx context.Context, m Machine) (string, error) {
	if _, err := output(ctx, nil, "scancel", "--quiet", ownJobs(), "--name="+m.Name); err != nil {
		return "", err
	}
	for pause := 250 * time.Millisecond; ; pause = min(2*pause, 5*time.Second) {
		states, err := s.Look(ctx, []Machine{m})
		if err != nil {
			return "", err
		}
		if states[m.Name] == Ended {
			return Tail(s.log(m)), nil
		}
		select {
		case <-ctx.Done():
			return "", fmt.Errorf("the job is cancelled, but has not ended: %w", ctx.Err())
		case <-time.After(pause):
		}
	}
}
