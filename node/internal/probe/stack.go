package probe

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

const (
	// answerWait is how long a worker gets to answer. A dump comes only after it, because a dump reads the
	// frames of other threads without a lock, which is safe only while they stand still.
	answerWait = 2 * time.Second
	dumpQuiet  = 300 * time.Millisecond // a dump has no end mark

	// StackWait bounds Stack.
	StackWait = 3 * answerWait

	maxStack = 64 << 10
	maxLabel = 4 << 10
)

var errSilent = errors.New("its worker does not answer: the process is stopped, or was built with an older raygo")

// Stack returns where the worker's threads are. If the worker does not answer, it falls back on a dump by Python's
// faulthandler. A dump does not say which task runs, so task is assumed.
func (w *Worker) Stack(ctx context.Context, task string) (ipc.Stack, error) {
	ctx, cancel := context.WithTimeout(ctx, StackWait)
	defer cancel()
	select {
	case w.turn <- struct{}{}:
		defer func() { <-w.turn }()
	case <-ctx.Done():
		return ipc.Stack{}, errSilent
	}
	select {
	case <-w.stacks: // too late for an earlier question
	default:
	}
	if err := w.conn.Send(func(b []byte) []byte { return ipc.End(ipc.Begin(b, ipc.TypeStack)) }); err != nil {
		return ipc.Stack{}, nil // the worker has ended, and so has its task
	}
	select {
	case s := <-w.stacks:
		return s, nil
	case <-time.After(answerWait):
	case <-ctx.Done():
	}
	if w.dump != nil {
		if text := withoutOwnFrames(w.readDump(ctx)); text != "" {
			return ipc.Stack{Task: task, Text: "In native code that holds the interpreter's lock.\n" + text}, nil
		}
	}
	return ipc.Stack{}, errSilent
}

// readDump asks for a dump, and returns what comes of it in time.
func (w *Worker) readDump(ctx context.Context) string {
	deadline, _ := ctx.Deadline()
	_ = w.dump.SetWriteDeadline(deadline)
	if _, err := w.dump.Write([]byte{0}); err != nil {
		return ""
	}
	var text []byte
	buffer := make([]byte, 4<<10)
	for wait := answerWait; len(text) < maxStack && ctx.Err() == nil; wait = dumpQuiet {
		_ = w.dump.SetReadDeadline(time.Now().Add(min(wait, time.Until(deadline))))
		n, err := w.dump.Read(buffer)
		text = append(text, buffer[:n]...)
		if err != nil {
			break
		}
	}
	return w.counts.cutStack(string(text))
}

// withoutOwnFrames takes raygo's frames out of what Python's faulthandler wrote, and then the threads
// that have no others.
func withoutOwnFrames(dump string) string {
	var kept strings.Builder
	heading := ""
	for line := range strings.Lines(dump) {
		switch {
		case !strings.HasPrefix(line, " "):
			heading = line
		case strings.Contains(line, `File "`) && !strings.Contains(line, "/raygo/_"):
			kept.WriteString(heading + line)
			heading = ""
		}
	}
	return kept.String()
}

// cut bounds a text, and makes it valid for CBOR.
func cut(text string, most int) string {
	if len(text) > most {
		text = text[:most] + "\n… (cut)\n"
	}
	return strings.ToValidUTF8(text, "?")
}
