package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	raygo "github.com/raygo/raygo/sdk"
)

// Result is the outcome of the command for one input.
type Result struct {
	// Seq is the position of the input, counted from 1.
	Seq int
	// Input has one value for each column.
	Input []string
	// Command is the command with its placeholders filled, as a line for a shell.
	Command string
	// Ended describes the last run. It is zero if that run did not report its end.
	Ended
	// Fault says why the command did not run to its end, or why its files did not come back. An
	// exit code other than 0 is not a Fault.
	Fault error
	// Files are the paths of the files that were copied back.
	Files []string
	// Notes are remarks for the user that are not failures.
	Notes []string

	// shipment is the files that the command was sent, and sent is their size in bytes.
	shipment *shipment
	sent     int64
	// received holds all bytes that came back. out, errOut and the content of files are ranges of it.
	received    spool
	out, errOut []extent
	files       []returned
}

// OK reports whether the command ran and succeeded.
func (r *Result) OK() bool { return r.Fault == nil && r.Code == 0 }

// CopyOut writes the command's standard output to w.
func (r *Result) CopyOut(w io.Writer) error { return r.received.copyTo(w, r.out) }

// CopyErr writes the command's standard error to w.
func (r *Result) CopyErr(w io.Writer) error { return r.received.copyTo(w, r.errOut) }

var (
	missingFile = regexp.MustCompile(`No such file|No module named|/.*: not found`)
	deniedFile  = regexp.MustCompile(`Permission denied|Read-only file system`)
)

// Hint says how raygo may have caused the error that a command printed. It returns "" if it has no idea.
func (r *Result) Hint() string {
	var text strings.Builder
	if len(r.errOut) == 0 || r.received.copyTo(&text, r.errOut[len(r.errOut)-1:]) != nil {
		return ""
	}
	switch inCopy := r.shipment.scope != nil; {
	case inCopy && missingFile.MatchString(text.String()):
		return "a command gets only the files that its input names, or its words by relative paths; " +
			"--basefile sends others, and --workdir . runs it in this directory"
	case !deniedFile.MatchString(text.String()):
	case r.Tier == "user":
		return fmt.Sprintf("the peer isolates commands as user %d, which may have denied the file: "+
			"name it by a relative path, or start the peer with --isolation namespaces", r.User)
	case r.Tier != "":
		return fmt.Sprintf("the peer's isolation (%s) hides raygo's keys and the user's sockets from commands; "+
			"if the file is one of those, start the peer with --isolation process-group", r.Tier)
	case r.User != os.Getuid():
		return fmt.Sprintf("the peer ran the command as user %d, not as you", r.User)
	}
	return ""
}

// errMixedRuns means that a peer was lost while it sent a command's output. raygo then continues
// the stream with the items of another attempt. These cannot be joined to the earlier ones, because
// a command need not write the same bytes twice.
var errMixedRuns = errors.New("its peer was lost repeatedly while sending the output")

// maxLosses bounds how often a command is submitted anew because runs of it were lost.
const maxLosses = 3

// await reads the outcome of a command from stream into r. If that was lost, await submits the command
// anew by calling again.
func (r *Result) await(
	ctx context.Context, stream *raygo.Stream[Piece], again func() *raygo.Stream[Piece], o *Options,
) {
	for losses := 0; ; losses++ {
		r.Fault = errors.Join(r.receive(ctx, stream), r.received.endWrites())
		if r.Fault != nil {
			r.forget()
			r.Tries = 1
		}
		if r.TimedOut {
			r.Fault = fmt.Errorf("timed out after %s on peer %s", o.Timeout, r.Peer)
		}
		if !isLoss(r.Fault, o.Retries) || losses == maxLosses || ctx.Err() != nil {
			return
		}
		stream = again()
	}
}

// forget drops what was received.
func (r *Result) forget() {
	_ = r.received.discard() // what stays is removed with the directory
	r.Ended, r.out, r.errOut, r.files = Ended{}, nil, nil, nil
}

// receive reads one run of the command from its stream into r.
func (r *Result) receive(ctx context.Context, stream *raygo.Stream[Piece]) error {
	defer stream.Close()
	run, ended := "", false
	for piece, err := range stream.Values(ctx) {
		switch {
		case ended && r.Code != 0 && errors.Is(err, errRunsLost): // it had retries left
			return err
		case ended: // the task's own end is all that is missing
			return nil
		case err != nil:
			return err
		case run != "" && piece.Run != run:
			return errMixedRuns
		}
		run = piece.Run
		for i := range piece.Parts {
			if err := r.keep(&piece.Parts[i]); err != nil {
				return err
			}
		}
		ended = piece.Ended != nil
		if ended {
			r.Ended = *piece.Ended
		}
	}
	if !ended {
		return errMixedRuns
	}
	return nil
}

// keep adds a part to the spool, and to the stream or file that it continues.
func (r *Result) keep(p *Part) error {
	if p.Entry != nil {
		r.files = append(r.files, returned{Entry: *p.Entry})
	}
	var to *[]extent
	switch {
	case p.Stream == streamOut:
		to = &r.out
	case p.Stream == streamErr:
		to = &r.errOut
	case p.Stream == streamFiles+len(r.files)-1:
		to = &r.files[len(r.files)-1].content
	default:
		return fmt.Errorf("the worker sent a part of stream %d, which it never began", p.Stream)
	}
	*to = append(*to, extent{r.received.size, int64(len(p.Data))})
	if _, err := r.received.Write(p.Data); err != nil {
		return fmt.Errorf(
			"buffer the output until earlier commands finish (set TMPDIR to a disk with more free space): %w", err)
	}
	return nil
}
