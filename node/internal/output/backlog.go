package output

import (
	"bytes"
	"errors"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

const (
	// maxBacklog bounds the bytes of lines that wait for the disk. Beyond it, linesLost stands for each worker's
	// further lines. Those notes may take as much again.
	maxBacklog = 16 << 20
	// lineOverhead is about what a waiting line takes beside its text.
	lineOverhead = 160

	// hungAfter is how long a worker waits for its line to be written. Then it goes on, and the line waits.
	hungAfter = 20 * time.Second

	linesLost = "(raygo: some output is lost here, because the peer could not write to its disk)"
)

var errHangs = errors.New("the disk hangs")

// backlog has the lines that are not written yet.
type backlog struct {
	mu sync.Mutex // guards all below, and is never held during a write
	// flushed is closed when the goroutine that writes the lines ends. It is nil while there is none.
	flushed chan struct{}

	lines []waitingLine
	bytes int
	// err is why the first line could not be written, or nil.
	err error
	// cut has the workers whose last waiting line is linesLost.
	cut map[msg.WorkerID]bool
}

type waitingLine struct {
	worker   Worker
	task     model.TaskID
	function string
	text     []byte
}

// Write appends a line to a worker's file and attributes it to a task. An empty function means the
// one that this task wrote under last. After an error, this line and later ones wait for CatchUp.
func (l *Files) Write(w Worker, task model.TaskID, function string, line []byte) error {
	return l.Append(w, task, function, append(bytes.Clone(line), '\n'))
}

// Append is Write for text that has its own newlines. It may end within a line, which the next call then continues.
func (l *Files) Append(w Worker, task model.TaskID, function string, text []byte) error {
	b := &l.backlog
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(waitingLine{w, task, function, bytes.Clone(text)})
	if b.err != nil {
		return b.err
	}
	return l.awaitFlush()
}

func (b *backlog) add(line waitingLine) {
	switch id := line.worker.ID; {
	case b.bytes < maxBacklog:
		delete(b.cut, id)
	case b.cut[id] || b.bytes >= 2*maxBacklog:
		return
	default:
		if b.cut == nil {
			b.cut = map[msg.WorkerID]bool{}
		}
		b.cut[id] = true
		line.text = []byte(linesLost + "\n")
	}
	b.lines = append(b.lines, line)
	b.bytes += lineOverhead + len(line.text)
}

// CatchUp writes the lines that wait.
func (l *Files) CatchUp() error {
	b := &l.backlog
	b.mu.Lock()
	defer b.mu.Unlock()
	if errors.Is(b.err, errHangs) { // That write goes on by itself.
		return b.err
	}
	return l.awaitFlush()
}

// awaitFlush has the backlog written by another goroutine, so that the caller can leave a write that
// hangs. The backlog's mutex is held, and is released meanwhile.
func (l *Files) awaitFlush() error {
	b := &l.backlog
	if b.flushed == nil {
		b.flushed = make(chan struct{})
		go l.flush()
	}
	flushed, timeout := b.flushed, time.NewTimer(l.patience)
	defer timeout.Stop()
	b.mu.Unlock()
	select {
	case <-flushed:
	case <-timeout.C:
	}
	b.mu.Lock()
	if b.flushed == flushed {
		b.err = errHangs
	}
	return b.err
}

// flush writes lines until none is left or one fails.
func (l *Files) flush() {
	b := &l.backlog
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.lines) > 0 {
		line := b.lines[0]
		b.mu.Unlock()
		l.mu.Lock()
		err := l.write(line.worker, line.task, line.function, line.text)
		l.mu.Unlock()
		b.mu.Lock()
		b.err = err
		if err != nil {
			break
		}
		b.lines = b.lines[1:]
		b.bytes -= lineOverhead + len(line.text)
	}
	if len(b.lines) == 0 {
		b.lines, b.cut, b.err = nil, nil, nil
	}
	close(b.flushed)
	b.flushed = nil
}
