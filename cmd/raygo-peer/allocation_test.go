package main

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

func TestWhenAnAllocationDrains(t *testing.T) {
	const never, unknown = -1, 0
	for name, c := range map[string]struct{ variable, squeue, want time.Duration }{
		"by its variable":  {time.Hour, unknown, time.Hour - 40*time.Second},
		"by squeue":        {unknown, time.Hour, time.Hour - 40*time.Second},
		"a raised limit":   {time.Hour, 2 * time.Hour, 2*time.Hour - 40*time.Second},
		"a short one":      {20 * time.Second, 20 * time.Second, 10 * time.Second},
		"without a limit":  {unknown, never, never},
		"a lifted limit":   {time.Hour, never, never},
		"nobody knows any": {unknown, unknown, never},
	} {
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now()
			a := allocation{ask: func(context.Context) (time.Duration, bool, error) {
				if c.squeue == unknown {
					return 0, false, errors.New("no controller")
				}
				return c.squeue - time.Since(begin), c.squeue != never, nil
			}}
			if c.variable != unknown {
				a.end = begin.Add(c.variable)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Hour)
			defer cancel()
			got := time.Duration(never)
			if a.awaitEnd(ctx, 30*time.Second, slog.New(slog.DiscardHandler)) {
				got = time.Since(begin)
			}
			if got != c.want {
				t.Errorf("%s: drains after %s, want %s", name, got, c.want)
			}
		})
	}
}

func TestTimeLeftAsSqueuePrintsIt(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0:59": 59 * time.Second, "1:02:03": 3723 * time.Second, "2-01:00:00": 49 * time.Hour,
		"UNLIMITED": 0, "INVALID": -1, "5": -1, "-1:00": -1,
	} {
		got, limited, err := parseTimeLeft(text)
		if (err != nil) != (want < 0) || limited != (want > 0) || limited && got != want {
			t.Errorf("%s: %s, %v, %v", text, got, limited, err)
		}
	}
}

func TestAPeerLeavesBeforeItsAllocationEnds(t *testing.T) {
	dir := home(t)
	squeue := "#!/bin/sh\necho 8 UNLIMITED\necho 7 0:01\n"
	if err := os.WriteFile(filepath.Join(dir, "squeue"), []byte(squeue), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	t.Setenv("SLURM_JOB_ID", "7")
	t.Setenv("SLURM_JOB_END_TIME", "")
	startReady(t).exit(t, exitStopped)
}
