package history

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

func openArchiver(dir string) (*Archiver, error) {
	return OpenArchiver(ArchiveConfig{
		Self: "self", Dir: dir, Size: 1 << 20, Book: NewBook(100), Registerer: prometheus.NewRegistry(),
		Logger: slog.New(slog.DiscardHandler),
	})
}

// archived returns the directory of a peer that was killed after a job's five tasks, and its segment.
func archived(t *testing.T, job model.JobID, state string, ended bool) (dir, segment string) {
	dir = t.TempDir()
	p, err := openArchiver(dir)
	if err != nil {
		t.Fatal(err)
	}
	row := ipc.JobRow{JobID: job.String(), State: state, Started: time.Now()}
	p.book.JobChanged(job, row)
	cl := &Class{Job: job}
	for i := range 5 {
		p.book.Ended(endedTask(job, i), cl)
		p.write()
	}
	if ended {
		row.State, row.Ended, row.Tasks, row.Finished = ipc.JobFinished, time.Now(), 5, 5
		p.book.JobChanged(job, row)
		p.write()
	}
	return dir, filepath.Join(dir, "0000000000000000-"+job.String())
}

func reopened(t *testing.T, dir string, job model.JobID) *ipc.JobRow {
	t.Helper()
	p, err := openArchiver(dir)
	if err != nil || p.book.Job(job) == nil {
		t.Fatalf("the job is not in the history: %v", err)
	}
	return p.book.Job(job)
}

func TestOnlyAnOrdinaryJobFailsWithItsPeer(t *testing.T) {
	for state, want := range map[string]string{ipc.JobRunning: ipc.JobFailed, ipc.JobDetached: ipc.JobUnknown} {
		job := model.NewJobID()
		dir, _ := archived(t, job, state, false)
		if r := reopened(t, dir, job); r.State != want || r.Finished != 5 || r.Failed != 0 || r.Cut {
			t.Errorf("a job that was %s: %+v", state, r)
		}
	}
}

func TestANewerHistoryIsLeftAlone(t *testing.T) {
	dir, segment := archived(t, model.NewJobID(), ipc.JobRunning, true)
	err := errors.Join(
		os.WriteFile(filepath.Join(dir, "format"), format.Header("history", 2), 0o600),
		os.WriteFile(segment, []byte("of another layout"), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	_, err = openArchiver(dir)
	if b, _ := os.ReadFile(segment); !errors.Is(err, format.ErrNewer) || string(b) != "of another layout" {
		t.Errorf("%v; the segment has %q", err, b)
	}
}

func TestALivingActorEndsWithItsJobUnlessThatMayGoOn(t *testing.T) {
	for state, want := range map[string]int{ipc.JobRunning: 2, ipc.JobDetached: 1} {
		dir, job := t.TempDir(), model.NewJobID()
		p, err := openArchiver(dir)
		if err != nil {
			t.Fatal(err)
		}
		p.book.JobChanged(job, ipc.JobRow{JobID: job.String(), State: state, Started: time.Now()})
		p.living.Actors = []ipc.ActorRow{
			{ActorID: "killed", JobID: job.String(), State: "ALIVE"},
			{ActorID: "living", JobID: job.String(), State: "ALIVE"},
		}
		p.book.ActorEnded(&ipc.ActorRow{ActorID: "killed", JobID: job.String(), State: "DEAD", DeathCause: "Kill"})
		p.write()
		if p, err = openArchiver(dir); err != nil {
			t.Fatal(err)
		}
		b, err := p.Load(job, "")
		if err != nil {
			t.Fatal(err)
		}
		if rows := b.DeadActors(); len(rows) != want || rows[0].DeathCause != "Kill" || rows[want-1].State != "DEAD" {
			t.Errorf("a job that was %s has the dead actors %+v", state, rows)
		}
		p.book.JobChanged(job, ipc.JobRow{JobID: job.String(), State: state, Started: time.Now()})
		p.write()
		if rows := p.book.DeadActors(); len(rows) != 1 || rows[0].ActorID != "killed" {
			t.Errorf("a job that has come back has the dead actors %+v", rows)
		}
	}
}

func TestAJobThatHasLeftKeepsTheEndThatItHadElsewhere(t *testing.T) {
	job := model.NewJobID()
	dir, _ := archived(t, job, ipc.JobDetached, false)
	p, err := openArchiver(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, state := range []string{ipc.JobFinished, ipc.JobFailed} {
		p.book.EndedElsewhere(ipc.JobRow{JobID: job.String(), State: state, Ended: time.Now(), Finished: 9})
	}
	p.write()
	if r := reopened(t, dir, job); r.State != ipc.JobFinished || r.Finished != 9 || r.Cut {
		t.Errorf("%+v", r)
	}
}

func TestTheEndOfAJobIsWrittenAtOnce(t *testing.T) {
	p, err := openArchiver(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	p.book.JobChanged(model.NewJobID(), ipc.JobRow{State: ipc.JobFinished, Ended: time.Now()})
	if len(p.book.wake) == 0 {
		t.Error("it waits for the next tick")
	}
}

func TestARunningJobWhoseHistoryWasEmptiedIsUnknown(t *testing.T) {
	job := model.NewJobID()
	dir, segment := archived(t, job, ipc.JobDetached, false)
	if err := os.Truncate(segment, 0); err != nil {
		t.Fatal(err)
	}
	if r := reopened(t, dir, job); r.State != ipc.JobUnknown || !r.Cut {
		t.Errorf("%+v", r)
	}
}
