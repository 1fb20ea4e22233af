package transcript

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched"
)

// maxLine bounds a line of a transcript, in bytes. One that is recorded has the IDs of a
// batch at most.
const maxLine = 64 << 20

// Version is the version of the recordings that this release writes. It rises with each release that adds
// events or fields. A transcript that does not begin with versionLine is of version 1.
const Version = 7

const versionLine = "# raygo recording "

// checkVersion refuses the first line of a later release's recording.
func checkVersion(line string) error {
	number, named := strings.CutPrefix(strings.TrimSpace(line), versionLine)
	if version, err := strconv.Atoi(number); named && err == nil && version > Version {
		return fmt.Errorf("the recording was written by a newer release of raygo: it has version %d, "+
			"and this release reads up to %d; play it with the release that made it", version, Version)
	}
	return nil
}

// Step is one line of a transcript, and what the core made of it.
type Step struct {
	// Line is the number of the line, from 1.
	Line int
	// At is the time of the event since the beginning of the transcript.
	At time.Duration
	// Event is nil for a line that is no event, such as a comment. Text is the line as it was read.
	Event msg.Event
	Text  string
	// Effects are what the core decided. They are valid until the next step.
	Effects []msg.Effect
	// Core is the core after the step. It is nil before the line that makes it.
	Core *sched.Core
}

// Play makes a core and steps it through a transcript. It skips the recorded decisions, which the core
// makes anew. It calls see for every other line, after that has happened.
func Play(r io.Reader, see func(*Step) error) error {
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxLine)
	s := &Step{}
	start := time.Unix(0, 0)
	for lines.Scan() {
		s.Line++
		text := lines.Text()
		if strings.HasPrefix(text, "  ") { // a decision of an earlier run
			continue
		}
		s.Event, s.Effects, s.Text = nil, nil, text
		var err error
		switch name, rest, _ := strings.Cut(text, " "); {
		case s.Line == 1 && strings.HasPrefix(text, "#"):
			err = checkVersion(text)
		case text == "" || strings.HasPrefix(text, "#"):
		case name == "core":
			s.Core, err = newCore(rest)
		case name == "start":
			var at int64
			at, err = strconv.ParseInt(rest, 10, 64)
			start = time.Unix(0, at)
		case s.Core == nil:
			err = fmt.Errorf("%w: a line that begins with 'core' comes first", ErrText)
		default:
			err = s.step(start, text)
		}
		if err == nil {
			err = see(s)
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", s.Line, err)
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("after line %d: %w", s.Line, err)
	}
	return nil
}

// Rewrite plays a transcript and writes it again, with the decisions that the core makes
// now. That is how one is compared with an earlier run, and brought up to date.
func Rewrite(w io.Writer, r io.Reader) error {
	out := bufio.NewWriter(w)
	var line []byte
	err := Play(r, func(s *Step) error {
		line = append(append(line[:0], s.Text...), '\n')
		for _, e := range s.Effects {
			line = append(appendDecision(line, e), '\n')
		}
		_, err := out.Write(line)
		return err
	})
	return errors.Join(err, out.Flush())
}

// newCore makes the core of a transcript's first line.
func newCore(text string) (*sched.Core, error) {
	var cfg sched.Config
	p := &parser{s: text}
	err := p.fields(reflect.ValueOf(&cfg).Elem(), 0)
	if err == nil && p.s != "" {
		err = fmt.Errorf("%q is left over", p.s)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: a core of %.200q: %w", ErrText, text, err)
	}
	return sched.New(cfg), nil
}

// step lets the event of a line happen, at its time if it has one.
func (s *Step) step(start time.Time, text string) error {
	if text[0] >= '0' && text[0] <= '9' {
		at, rest, _ := strings.Cut(text, " ")
		var err error
		if s.At, err = time.ParseDuration(at); err != nil {
			return fmt.Errorf("%w: %w", ErrText, err)
		}
		text = rest
	}
	ev, err := parseEvent(text)
	if err != nil {
		return err
	}
	s.Event = ev
	s.Effects = s.Core.Step(start.Add(s.At), ev)
	return nil
}
