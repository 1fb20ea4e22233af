package launch

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"strings"
	"sync"
	"syscall"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/nowait"
)

// lineWait is how long a line without an end may stand unchanged before it is passed on.
const lineWait = time.Second

// maxPart takes the place of MaxLine with Spec.OutputPart. It fits a frame even if every byte is escaped.
const maxPart = 512 << 10

// output reads one stream of a worker and passes its lines on: to the caller, to
// the log file, and to the tail that an Exit shows.
type output struct {
	file   *os.File
	raw    syscall.RawConn
	stderr bool
	each   func(stderr bool, line []byte)
	// part is Spec.OutputPart, and may be nil.
	part func(stderr bool, text []byte)
	// before is Spec.BeforeOutput, and may be nil.
	before func(stderr bool, endLine func())
	log    *logFile
	tail   tail
	done   chan struct{}

	mu    sync.Mutex  // guards all below; held from a read until its lines are passed on
	buf   []byte      // the beginning of a line
	ended bool        // the last line was passed on before its newline came
	open  bool        // that was by part, and each has yet to end the line
	stale *time.Timer // runs while buf is not empty
	grown time.Time   // when buf last grew
}

func newOutput(f *os.File, stderr bool, each func(bool, []byte), base, ext string, log *slog.Logger) *output {
	o := &output{file: f, stderr: stderr, each: each, done: make(chan struct{})}
	o.stale = time.AfterFunc(lineWait, o.endStaleLine)
	o.stale.Stop()
	o.raw, _ = f.SyscallConn() // only a closed file has none
	if base != "" {
		o.log = &logFile{path: base + ext, half: MaxLog / 2, log: log}
	}
	return o
}

// run reads to the end of the stream. A line without an end is passed on when
// the stream ends, the line is too long, or nothing is added for lineWait.
func (o *output) run() {
	defer close(o.done)
	defer o.file.Close()
	var end bool
	for !end {
		err := o.raw.Read(func(fd uintptr) bool {
			var again bool
			_, again, end = o.readOnce(int(fd))
			return !again
		})
		end = end || err != nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.stale.Stop()
	if len(o.buf) > 0 || o.open {
		o.line(o.buf)
		o.buf = nil
	}
	if o.log != nil {
		o.log.close()
	}
}

// drain passes on what the worker has written so far, without waiting and
// without following a writer that never stops.
func (o *output) drain() {
	_ = o.raw.Control(func(fd uintptr) {
		for left := o.unread(fd); left > 0; {
			n, again, end := o.readOnce(int(fd))
			if again || end {
				return
			}
			left -= n
		}
	})
}

// unread returns how many bytes are in the pipe. It waits for a readOnce that is under way.
func (o *output) unread(fd uintptr) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	return nowait.Unread(fd) // this runs before every result
}

// readOnce reads once and passes the lines on, under one lock, so that drain never misses lines
// that were already read. again means that the pipe was empty, and end that it is closed.
func (o *output) readOnce(fd int) (n int, again, end bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.before != nil {
		if !isReadable(fd) {
			return 0, true, false
		}
		o.before(o.stderr, o.finishLine)
	}
	if len(o.buf) == cap(o.buf) {
		o.buf = append(make([]byte, 0, min(max(2*cap(o.buf), 4<<10), o.longest(o.buf))), o.buf...)
	}
	n, err := unix.Read(fd, o.buf[len(o.buf):cap(o.buf)])
	switch {
	case errors.Is(err, unix.EAGAIN):
		return 0, true, false
	case errors.Is(err, unix.EINTR):
		return 0, false, false
	case err != nil || n == 0:
		return 0, false, true
	}
	if o.log != nil {
		o.log.write(o.buf[len(o.buf) : len(o.buf)+n])
	}
	o.buf = o.lines(o.buf[:len(o.buf)+n])
	if len(o.buf) > 0 {
		o.grown = time.Now()
		o.stale.Reset(lineWait)
	} else {
		o.stale.Stop()
	}
	return n, false, false
}

// isReadable reports whether a pipe has bytes or has ended.
func isReadable(fd int) bool {
	ready, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
	return ready > 0 || err != nil
}

// lines passes on the whole lines of buf and returns what is left, moved to the
// front.
func (o *output) lines(buf []byte) []byte {
	rest := buf
	for {
		i := bytes.IndexByte(rest, '\n')
		if i < 0 {
			break
		}
		if line := bytes.TrimSuffix(rest[:i], []byte("\r")); len(line) > 0 || !o.ended || o.open {
			o.line(line)
		}
		rest, o.ended = rest[i+1:], false
	}
	if len(rest) >= MaxLine && len(rest) >= o.longest(rest) {
		rest = o.cut(rest)
	}
	return buf[:copy(buf, rest)]
}

// longest is the size at which an unfinished line is cut. A reader of parts wants whole lines, and the other stream
// could come between two parts. So it waits for more, except of a progress bar, whose line never ends.
func (o *output) longest(line []byte) int {
	if o.part == nil || bytes.IndexByte(line, '\r') >= 0 {
		return MaxLine
	}
	return maxPart
}

// cut passes on the beginning of a line. It returns the bytes of a last
// character that is not complete yet.
func (o *output) cut(b []byte) (rest []byte) {
	end := len(b)
	for i := len(b) - 1; i >= max(0, len(b)-utf8.UTFMax); i-- {
		if utf8.RuneStart(b[i]) {
			if !utf8.FullRune(b[i:]) {
				end = i
			}
			break
		}
	}
	if end == 0 {
		return b
	}
	o.ended = true
	if o.part == nil {
		o.line(b[:end])
		return b[end:]
	}
	if o.stderr {
		o.tail.add(b[:end])
	}
	o.part(o.stderr, b[:end])
	o.open = true
	return b[end:]
}

// endStaleLine ends a line that the worker has left unfinished. The timer also fires when it was the
// peer that stood still, as it does for a driver that reads slowly; then the line goes on.
func (o *output) endStaleLine() {
	_ = o.raw.Control(func(fd uintptr) { // if the stream has ended, run has passed the line on
		o.mu.Lock()
		defer o.mu.Unlock()
		if time.Since(o.grown) >= lineWait && nowait.Unread(fd) == 0 {
			o.buf = o.buf[:copy(o.buf, o.cut(o.buf))]
		}
	})
}

// endLine passes on a line that has no end yet.
func (o *output) endLine() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.finishLine()
}

// finishLine is endLine with mu held.
func (o *output) finishLine() {
	o.buf = o.buf[:copy(o.buf, o.cut(o.buf))]
	if o.open {
		o.line(nil)
	}
}

// inLine reports whether the beginning of a line waits for its end.
func (o *output) inLine() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.buf) > 0 || o.open
}

// InLine reports whether output was read that is not passed on, because its line has no end yet.
func (p *Process) InLine() bool { return p.out.inLine() || p.err.inLine() }

// EndLines passes such output on to Spec.Output.
func (p *Process) EndLines() {
	p.out.endLine()
	p.err.endLine()
}

// line passes one line on to the caller and, for stderr, to the tail.
func (o *output) line(b []byte) {
	if o.stderr && (len(b) > 0 || !o.open) {
		o.tail.add(b)
	}
	o.open = false
	if o.each != nil {
		o.each(o.stderr, b)
	}
}

// endBy waits for the end of the stream, at the latest until the given time.
func (o *output) endBy(t time.Time) {
	_ = o.file.SetReadDeadline(t) // already closed: the reader is done
	<-o.done
}

// tail keeps the last lines of a stream.
type tail struct {
	kept []string
	size int
}

func (t *tail) add(b []byte) {
	s := strings.ToValidUTF8(string(b[max(0, len(b)-TailBytes):]), "\uFFFD")
	t.kept = append(t.kept, s)
	t.size += len(s)
	for len(t.kept) > TailLines || (t.size > TailBytes && len(t.kept) > 1) {
		t.size -= len(t.kept[0])
		t.kept = t.kept[1:]
	}
}

func (t *tail) lines() []string { return append([]string(nil), t.kept...) }
