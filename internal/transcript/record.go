package transcript

import (
	"fmt"
	"io"
	"reflect"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched"
)

// Recorder writes a transcript. It is for one goroutine at a time, the one that steps the
// core.
type Recorder struct {
	w io.Writer
	// left is how many bytes may still be written.
	left int64
	// start is the time of the first event, and last that of the latest event since then.
	start time.Time
	last  time.Duration
	// line is a buffer for reuse. err is the error of the last write, which ends the recording.
	line []byte
	err  error
}

// NewRecorder begins a transcript of a core that is made from cfg, of limit bytes at most.
// What comes after those is left out, and the transcript says so.
func NewRecorder(w io.Writer, limit int64, cfg sched.Config) *Recorder {
	r := &Recorder{w: w, left: limit}
	r.write(fmt.Appendf(nil, "%s%d", versionLine, Version))
	r.write(appendFields([]byte("core"), reflect.ValueOf(cfg), true))
	return r
}

// Event notes an event that is about to be given to the core.
func (r *Recorder) Event(now time.Time, ev msg.Event) {
	if r.err != nil || r.left <= 0 {
		return
	}
	if r.start.IsZero() {
		r.start = now
		r.line = fmt.Appendf(r.line[:0], "start %d", now.UnixNano())
		r.write(r.line)
	}
	r.line = r.line[:0]
	if at := now.Sub(r.start); at != r.last {
		r.last = at
		r.line = append(append(r.line, at.String()...), ' ')
	}
	r.line = appendNamed(r.line, reflect.ValueOf(ev).Elem())
	r.write(r.line)
}

// Decisions notes what the core made of the last event. They may be left out: Rewrite makes
// them again.
func (r *Recorder) Decisions(all []msg.Effect) {
	for _, e := range all {
		if r.err != nil || r.left <= 0 {
			return
		}
		r.line = appendDecision(r.line[:0], e)
		r.write(r.line)
	}
}

func appendDecision(b []byte, e msg.Effect) []byte {
	return appendNamed(append(b, "  "...), reflect.ValueOf(e).Elem())
}

// write writes a line at once, so that what a peer did last is there however it ends.
func (r *Recorder) write(line []byte) {
	r.left -= int64(len(line)) + 1
	if r.left <= 0 {
		line = []byte("# the recording has reached its limit")
	}
	_, r.err = r.w.Write(append(line, '\n'))
}

// Err is why the recording has ended early, nil if it has not.
func (r *Recorder) Err() error { return r.err }
