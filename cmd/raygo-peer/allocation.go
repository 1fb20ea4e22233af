package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

const (
	// leaveMargin is the time that is left spare between the latest end of a drain and the end of the allocation.
	leaveMargin = 10 * time.Second
	// squeueWait bounds one question to Slurm's controller, and squeueAgain is the pause after a failed one.
	squeueWait  = 5 * time.Second
	squeueAgain = time.Minute
)

// allocation is the Slurm job that a peer runs in.
type allocation struct {
	end time.Time // from $SLURM_JOB_END_TIME; zero if that is unset or in the past
	// ask asks Slurm how much time the job has left. limited is false if it has no time limit.
	ask func(context.Context) (left time.Duration, limited bool, err error)
}

// slurmAllocation returns the allocation of this process, or nil.
func slurmAllocation() *allocation {
	job := os.Getenv("SLURM_JOB_ID")
	a := &allocation{ask: func(ctx context.Context) (time.Duration, bool, error) { return askSqueue(ctx, job) }}
	// An end in the past is inherited from another job.
	if end, _ := strconv.ParseInt(os.Getenv("SLURM_JOB_END_TIME"), 10, 64); end > time.Now().Unix() {
		a.end = time.Unix(end, 0)
	}
	if job == "" && a.end.IsZero() {
		return nil
	}
	return a
}

// awaitEnd returns true when it is time to drain, and false if ctx ends or the job has no limit. A short
// allocation is not spent on draining: the peer works for at least half of it.
func (a *allocation) awaitEnd(ctx context.Context, drain time.Duration, log *slog.Logger) bool {
	end := a.end
	for warned := false; end.IsZero(); warned = true {
		left, limited, err := a.ask(ctx)
		switch {
		case err == nil && !limited:
			return false
		case err == nil:
			end = time.Now().Add(left)
			continue
		case !warned && ctx.Err() == nil:
			log.Warn("the end of the Slurm allocation is unknown, so the peer may not drain in time", "err", err)
		}
		if !sleep(ctx, squeueAgain) {
			return false
		}
	}
	lead := min(drain+leaveMargin, time.Until(end)/2)
	for {
		log.Info("the peer will drain before its Slurm allocation ends", "at", end.Add(-lead).Format(time.RFC3339))
		if !sleep(ctx, time.Until(end)-lead) {
			return false
		}
		left, limited, err := a.ask(ctx) // the limit may have been raised
		if err != nil || limited && left < lead+leaveMargin {
			return true
		}
		if !limited {
			return false
		}
		end = time.Now().Add(left)
	}
}

// sleep reports whether d has passed before ctx ended.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// askSqueue runs Slurm's squeue to find the time that a job has left. limited is false if it has no time limit.
func askSqueue(ctx context.Context, job string) (left time.Duration, limited bool, err error) {
	if job == "" {
		return 0, false, errors.New("$SLURM_JOB_ID is not set")
	}
	ctx, cancel := context.WithTimeout(ctx, squeueWait)
	defer cancel()
	cmd := exec.CommandContext(ctx, "squeue", "-h", "-j", job, "-o", "%A %L")
	cmd.WaitDelay = time.Second
	out, err := cmd.Output()
	if err != nil {
		return 0, false, fmt.Errorf("squeue -j %s: %w", job, err)
	}
	for line := range strings.Lines(string(out)) { // the ID of an array lists all its jobs
		if fields := strings.Fields(line); len(fields) == 2 && fields[0] == job {
			return parseTimeLeft(fields[1])
		}
	}
	return 0, false, fmt.Errorf("squeue does not list job %s", job)
}

// parseTimeLeft reads squeue's [[DAYS-]HOURS:]MINUTES:SECONDS.
func parseTimeLeft(text string) (left time.Duration, limited bool, err error) {
	if text == "UNLIMITED" || text == "NOT_SET" {
		return 0, false, nil
	}
	units := []time.Duration{24 * time.Hour, time.Hour, time.Minute, time.Second}
	parts := strings.Split(strings.Replace(text, "-", ":", 1), ":")
	bad := fmt.Errorf("cannot parse the time left that squeue reports: %q", text)
	if len(parts) < 2 || len(parts) > len(units) {
		return 0, false, bad
	}
	for i, unit := range units[len(units)-len(parts):] {
		n, err := strconv.ParseUint(parts[i], 10, 16)
		if err != nil {
			return 0, false, bad
		}
		left += time.Duration(n) * unit
	}
	return left, true, nil
}
