package output

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

const maxLogFiles = maxWriting + 10

func someLogs(t *testing.T) *Files {
	t.Helper()
	l, err := Open(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	l.limit = maxLogFiles * leastCounted
	t.Cleanup(l.Close)
	return l
}

// all reads to the end of what there is.
func (r *Reader) all(t *testing.T) string {
	t.Helper()
	var out strings.Builder
	for {
		b, err := r.Next()
		if err != nil {
			t.Fatal(err)
		}
		if len(b) == 0 {
			return out.String()
		}
		out.Write(b)
	}
}

func say(t *testing.T, l *Files, w Worker, task model.TaskID, line string) {
	t.Helper()
	if err := l.Write(w, task, "", []byte(line)); err != nil {
		t.Fatal(err)
	}
}

// behaviour 225
func TestALineIsTheTasksThatWroteIt(t *testing.T) {
	l := someLogs(t)
	j := model.NewJobID()
	w1, w2 := Worker{ID: 1, Job: j, Identity: "ann"}, Worker{ID: 2, Job: j, Identity: "ann"}
	a, b := model.NewTaskID(j, 1, 1), model.NewTaskID(j, 1, 2)
	running := l.OfTask(a)
	say(t, l, w1, a, "a1")
	say(t, l, w2, b, "b1")
	if got := running.all(t); got != "a1\n" {
		t.Errorf("of a while it runs: %q", got)
	}
	say(t, l, w1, a, "a2")
	say(t, l, w1, model.TaskID{}, "nobody's")
	say(t, l, w1, b, "b2")
	say(t, l, w1, a, "a3")
	if got := running.all(t); got != "a2\na3\n" {
		t.Errorf("of a from there on: %q", got)
	}
	if got := l.OfTask(a).all(t); got != "a1\na2\na3\n" {
		t.Errorf("of a: %q", got)
	}
	if got := l.OfTask(b).all(t); got != "b1\nb2\n" {
		t.Errorf("of b: %q", got)
	}
	if got := l.OfTask(model.NewTaskID(j, 1, 3)).all(t); got != "" {
		t.Errorf("of a task that said nothing: %q", got)
	}
}

// A job's log is followed although its workers write by turns.
func TestAJobsLogGoesOnInEveryFile(t *testing.T) {
	l := someLogs(t)
	j, other := model.NewJobID(), model.NewJobID()
	r := l.OfJob(j)
	w1, w2 := Worker{ID: 1, Job: j, Identity: "ann"}, Worker{ID: 2, Job: j, Identity: "ann"}
	say(t, l, w1, model.TaskID{}, "one")
	say(t, l, w2, model.TaskID{}, "two")
	say(t, l, Worker{ID: 3, Job: other, Identity: "ann"}, model.TaskID{}, "another job's")
	first := r.all(t)
	say(t, l, w1, model.TaskID{}, "three")
	say(t, l, w2, model.TaskID{}, "four")
	if second := r.all(t); first != "one\ntwo\n" || second != "three\nfour\n" {
		t.Errorf("first %q, then %q", first, second)
	}
}

// Logs are bounded; what is not kept is said to be gone.
func TestOldLogsGo(t *testing.T) {
	l := someLogs(t)
	j := model.NewJobID()
	task := model.NewTaskID(j, 1, 1)
	for i := range maxLogFiles + 3 {
		say(t, l, Worker{ID: msg.WorkerID(i + 1), Job: j, Identity: "ann"}, task, fmt.Sprint("worker ", i))
	}
	entries, err := os.ReadDir(l.dir)
	if err != nil || len(entries) != 2*maxLogFiles+1 { // each with one that says who wrote, and the note of the cut
		t.Errorf("%d files, want %d: %v", len(entries), 2*maxLogFiles+1, err)
	}
	got := l.OfTask(task).all(t)
	if !strings.HasPrefix(got, logGone+"worker 3\n") || strings.Count(got, "\n") != maxLogFiles+1 {
		t.Errorf("it begins with %.80q and has %d lines", got, strings.Count(got, "\n"))
	}
	if got := l.OfJob(j).all(t); strings.Count(got, "\n") != maxLogFiles+1 {
		t.Errorf("the job's log has %d lines", strings.Count(got, "\n"))
	}
	// The worker of a file that went begins another.
	say(t, l, Worker{ID: 1, Job: j, Identity: "ann"}, task, "again")
	if got := l.OfTask(task).all(t); !strings.HasSuffix(got, "again\n") {
		t.Errorf("it ends with %q", got[len(got)-20:])
	}
}

// A worker that writes much goes on being heard.
func TestAFullLogFileIsFollowedByTheNext(t *testing.T) {
	l := someLogs(t)
	j := model.NewJobID()
	w, task := Worker{ID: 1, Job: j, Identity: "ann"}, model.NewTaskID(j, 1, 1)
	line := bytes.Repeat([]byte("x"), 60<<10)
	n := 2*maxLogFile/len(line) + 2
	for range n {
		say(t, l, w, task, string(line))
	}
	if len(l.order) != 3 {
		t.Errorf("%d files, want 3", len(l.order))
	}
	if got := l.OfTask(task).all(t); len(got) != n*(len(line)+1) {
		t.Errorf("%d bytes are kept, %d were written", len(got), n*(len(line)+1))
	}
}

// Another run of the peer finds what tasks wrote, and does not write over it.
func TestOutputOfAnEarlierRunIsKept(t *testing.T) {
	dir := t.TempDir()
	j := model.NewJobID()
	a, b := model.NewTaskID(j, 1, 1), model.NewTaskID(j, 1, 2)
	for run := range 3 {
		l, err := Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		w := Worker{ID: 1, Job: j, Identity: "ann"}
		say(t, l, w, a, fmt.Sprint("a", run))
		say(t, l, w, model.TaskID{}, "nobody's")
		say(t, l, w, b, fmt.Sprint("b", run))
		if got, want := l.OfTask(a).all(t), "a0\na1\na2\n"[:3*(run+1)]; got != want {
			t.Errorf("run %d: the task wrote %q, want %q", run, got, want)
		}
		if got, want := l.OfTask(b).all(t), "b0\nb1\nb2\n"[:3*(run+1)]; got != want {
			t.Errorf("run %d: the other one wrote %q, want %q", run, got, want)
		}
		if got := l.OfJob(j).all(t); strings.Count(got, "\n") != 3*(run+1) {
			t.Errorf("run %d: the job wrote %q", run, got)
		}
		if run > 0 && l.whose[j] != "ann" {
			t.Errorf("run %d: the job is said to be of %q", run, l.whose[j])
		}
		l.Close()
	}
}

func TestAScriptsOutputOutlastsThatOfItsTasks(t *testing.T) {
	l := someLogs(t)
	j := model.NewJobID()
	for i := range maxLogFiles + 3 {
		say(t, l, Worker{ID: msg.WorkerID(i + 1), Job: j, Script: i == 0}, model.TaskID{}, fmt.Sprint("worker ", i))
	}
	if got := l.OfJob(j).all(t); !strings.HasPrefix(got, logGone+"worker 0\nworker 4\n") {
		t.Errorf("it begins with %.80q", got)
	}
}

func TestOtherJobsLeaveTheOutputOfARunningOne(t *testing.T) {
	l := someLogs(t)
	service, first, small, flood := model.NewJobID(), model.NewJobID(), model.NewJobID(), model.NewJobID()
	l.Spare(func(id model.JobID) bool { return id == service || id == flood })
	next := msg.WorkerID(0)
	inNewWorker := func(job model.JobID) {
		next++
		say(t, l, Worker{ID: next, Job: job}, model.TaskID{}, "hello")
	}
	inNewWorker(service)
	inNewWorker(first)
	for range maxLogFiles {
		inNewWorker(model.NewJobID())
	}
	inNewWorker(small)
	for range maxLogFiles {
		inNewWorker(flood)
	}
	say(t, l, Worker{ID: 1, Job: service}, model.TaskID{}, "again")
	restarted, err := Open(l.dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, l := range []*Files{l, restarted} {
		for job, want := range map[model.JobID]string{service: "hello\nagain\n", small: "hello\n", first: logGone} {
			if got := l.OfJob(job).all(t); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	}
}

func TestARunningJobKeepsTheNoticeOfItsRemovedOutput(t *testing.T) {
	l, service := someLogs(t), model.NewJobID()
	l.Spare(func(id model.JobID) bool { return id == service })
	l.cut = append(l.cut, service)
	for len(l.cut) < maxCut {
		l.cut = append(l.cut, model.NewJobID())
	}
	for i := range maxLogFiles + 1 {
		say(t, l, Worker{ID: msg.WorkerID(i + 1), Job: model.NewJobID()}, model.TaskID{}, "hello")
	}
	if got := l.OfJob(service).all(t); got != logGone || len(l.cut) != maxCut {
		t.Errorf("got %q, with %d notices", got, len(l.cut))
	}
}
