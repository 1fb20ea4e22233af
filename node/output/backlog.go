package output

import (
	"bytes"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

const (
	// maxBacklog bounds the bytes of lines that wait for the disk. Beyond it, linesLost stands for each worker's
	// further lines. Those notes may take as much again.
	maxBacklog = 16 << 20
	// lineOverhead is about what a waiting line takes beside its text.
	lineOverhead = 160

	linesLost = "(raygo: some output is lost here, because the peer could not write to its disk)"
)

// backlog has the lines that could not be written yet.
type backlog struct {
	lines []waitingLine
	bytes int
	// err is why the first line could not be written. It is nil exactly if there is none.
	err error
	// cut has the workers whose last waiting line is linesLost.
	cut map[msg.WorkerID]bool
}

type waitingLine struct {
	worker   Worker
	task     raygo.TaskID
	function string
	text     []byte
}

// Write appends a line to a worker's file and attributes it to a task. An empty function means the
// one that this task wrote under last. After an error, this line and later ones wait for CatchUp.
func (l *Files) Write(w Worker, task raygo.TaskID, function string, line []byte) error {
	return l.Append(w, task, function, append(bytes.Clone(line), '\n'))
}

// Append is Write for text that has its own newlines. It may end within a line, which the next call then continues.
func (l *Files) Append(w Worker, task raygo.TaskID, function string, text []byte) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	b := &l.backlog
	if b.err == nil {
		b.err = l.write(w, task, function, text)
	}
	if b.err != nil {
		b.add(waitingLine{w, task, function, bytes.Clone(text)})
	}
	return b.err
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
	l.mu.Lock()
	defer l.mu.Unlock()
	b := &l.backlog
	for ; len(b.lines) > 0; b.lines = b.lines[1:] {
		line := &b.lines[0]
		b.err = l.write(line.worker, line.task, line.function, line.text)
		if b.err != nil {
			return b.err
		}
		b.bytes -= lineOverhead + len(line.text)
	}
	*b = backlog{}
	return nil
}
