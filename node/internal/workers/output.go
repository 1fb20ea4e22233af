package workers

import (
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/loop"
	"github.com/raygo/raygo/node/internal/output"
)

// openLines tracks the unfinished lines of a worker's two streams, which share one log.
type openLines struct {
	mu sync.Mutex // guards the fields below, and is held until a piece is stored
	// stdout and stderr say that the stream's last piece did not end its line.
	stdout, stderr bool
	// inLog points to the one of these whose unfinished line is at the end of the log, or is nil.
	inLog *bool
}

// authors has the tasks that have written a worker's latest output, as the worker says. The core cannot know: a task
// that was sent ahead begins before the result of the last one is read.
type authors struct {
	// conn is nil until the worker has a spool.
	conn atomic.Pointer[ipc.Conn]
	// Only noteAuthor writes these, each for its stream, with openLines.mu held.
	stdout, stderr model.TaskID
}

func (a *authors) of(stderr bool) *model.TaskID {
	if stderr {
		return &a.stderr
	}
	return &a.stdout
}

// noteAuthor learns whose bytes wait in a stream. A line that another task has left unfinished ends before them.
func (w *worker) noteAuthor(stderr bool, endLine func()) {
	conn := w.authors.conn.Load()
	if conn == nil || w.actor.Load() != nil {
		return
	}
	if task, ok := conn.Author(); ok && task != *w.authors.of(stderr) {
		endLine()
		w.lines.mu.Lock()
		*w.authors.of(stderr) = task
		w.lines.mu.Unlock()
	}
}

// writerOf returns the task and the function under which a stream's output is filed. The loop and openLines.mu
// are held.
func (w *worker) writerOf(stderr bool) (task model.TaskID, function string) {
	task, function, _ = w.pool.Loop.Core().RunsNow(w.id)
	author := *w.authors.of(stderr)
	if !task.IsZero() && !author.IsZero() && author.Job() == w.job.ID && w.actor.Load() == nil {
		task = author
	}
	return task, function
}

// output takes a line of the worker, or the rest of one.
func (w *worker) output(stderr bool, line []byte) { w.waitForReader(w.takePiece(stderr, line, true)) }

// outputPart takes a piece of a line that goes on.
func (w *worker) outputPart(stderr bool, text []byte) {
	w.waitForReader(w.takePiece(stderr, text, false))
}

// takePiece writes output to the worker's log, under its current task, and sends it to the job's drivers. It returns
// how much is queued for them. Drivers show each piece as a line. The log joins the pieces, unless the other stream
// has come between them.
func (w *worker) takePiece(stderr bool, piece []byte, endsLine bool) (queued int) {
	pool, lines := w.pool, &w.lines
	lines.mu.Lock()
	defer lines.mu.Unlock()
	isOpen := &lines.stdout
	if stderr {
		isOpen = &lines.stderr
	}
	onlyEndsLine := *isOpen && len(piece) == 0
	*isOpen = !endsLine
	if onlyEndsLine && lines.inLog != isOpen {
		return 0
	}
	stored := lines.toStore(isOpen, piece)

	w.hasPrinted.Store(true)
	var task model.TaskID
	var function string
	var source output.Worker
	text := output.Text(piece)
	pool.Loop.Turn(func() {
		task, function = w.writerOf(stderr)
		if task != w.lastPrinter {
			w.lastPrinter = task
			pool.Loop.Step(&msg.Printed{Worker: w.id})
		}
		if s := w.script.Load(); s != nil {
			s.printed(output.Text(stored))
		}
		source = w.source()
		if !onlyEndsLine {
			l := &ipc.Log{
				Function: function, Actor: w.actorTitle(), Peer: pool.Self, Host: pool.Machine.Hostname,
				PID: source.PID, Stderr: stderr, Lines: []string{text}, Calls: pool.Loop.Core().Callers(w.id),
			}
			if !task.IsZero() {
				l.Task = task.String()
			}
			w.job.Print(l)
		}
		queued = w.job.OutputQueued()
	})
	w.keep(source, task, function, stored)
	return queued
}

// toStore returns a stream's piece with the newlines that it has in the log. The mutex is held.
func (l *openLines) toStore(isOpen *bool, piece []byte) []byte {
	stored := make([]byte, 0, len(piece)+2)
	if l.inLog != nil && l.inLog != isOpen {
		stored = append(stored, '\n')
	}
	stored = append(stored, piece...)
	if *isOpen {
		l.inLog = isOpen
		return stored
	}
	l.inLog = nil
	return append(stored, '\n')
}

var outputSubject = disk.Subject{What: "the output of tasks", Effect: "raygo logs lacks their latest lines"}

// keep stores output, now or when the disk works again.
func (w *worker) keep(source output.Worker, task model.TaskID, function string, text []byte) {
	files := w.pool.Output
	if err := files.Append(source, task, function, text); err != nil {
		w.pool.Disk.Retry(outputSubject, err, files.CatchUp)
	}
}

// relay shows to the job of a proxy what the actor behind it has written in a call.
func (w *worker) relay(l *ipc.Log) {
	l.Calls = nil        // they are of the actor's job
	l.ForCallers = false // two jobs may call each other
	w.pool.Loop.Turn(func() { w.job.Print(l) })
}

// waitForReader leaves the worker's pipe unread while its output piles up, so that the task waits as
// it would for a slow terminal. A reader that is stuck is not waited for until it has caught up.
func (w *worker) waitForReader(queued int) {
	pool := w.pool
	if queued <= jobs.OutputAhead {
		w.readerStuck.Store(false)
	}
	since := time.Now()
	for queued > jobs.OutputAhead && !w.readerStuck.Load() {
		if !beat.Sleep(pool.Loop.Context(), loop.CatchUpPeriod) {
			break
		}
		before := queued
		pool.Loop.Lock()
		queued = w.job.OutputQueued()
		ending := w.stopAsked
		pool.Loop.Unlock()
		if queued < before || queued == math.MaxInt { // the owner judges its own drivers
			since = time.Now()
		}
		if ending || time.Since(since) > jobs.OutputWait {
			w.readerStuck.Store(true)
		}
	}
}

// DrainOutput passes on what a worker has written. An unfinished line goes too, unless another task follows, which may
// be writing it. results counts the worker's results that the core has yet to get.
func (w *worker) DrainOutput(results int) {
	w.process.DrainOutput()
	if !w.process.InLine() {
		return
	}
	w.pool.Loop.Lock()
	idle := w.pool.Loop.Core().QueuedAt(w.id) <= results
	w.pool.Loop.Unlock()
	if idle {
		w.process.EndLines()
	}
}

// KeepStack puts the stack of a task's panic where the task's output is.
func (w *worker) KeepStack(r *ipc.Result) {
	if w.script.Load() != nil { // it has printed its own error
		return
	}
	for i := range r.Outcomes {
		v := &r.Outcomes[i].Value
		var f model.Failure
		if v.Kind != ipc.ValueFailed || v.Code != model.CodeApp || ipc.Unmarshal(v.Bytes, &f) != nil || f.Stack == "" {
			continue
		}
		for line := range strings.Lines(f.Message + "\n" + f.Stack) {
			w.keep(w.source(), r.Task, "", []byte(strings.TrimSuffix(line, "\n")+"\n"))
		}
	}
}

// source names the worker as a writer of output. The loop is held, or the process has started.
func (w *worker) source() output.Worker {
	s := output.Worker{ID: w.id, Job: w.job.ID, Identity: w.job.BelongsTo, Script: w.script.Load() != nil}
	if a := w.actor.Load(); a != nil {
		s.Actor = a.id
	}
	if w.process != nil {
		s.PID = w.process.PID()
	}
	return s
}
