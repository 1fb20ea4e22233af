package workers

import (
	"cmp"
	"slices"
	"strings"

	"github.com/fxamacker/cbor/v2"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/process/launch"
)

// The keys of Message and Stack in an encoded model.Failure.
const (
	failureMessageKey = 2
	failureStackKey   = 6
)

// Explain appends a hint to a task's encoded error if isolation may have kept a file from the task. The kernel only
// says "permission denied" or "no such file", and only the peer knows what it hides.
func (w *worker) Explain(code model.Code, failure []byte) []byte {
	process, isolated := w.process.(*launch.Process)
	var f model.Failure
	if !isolated || code != model.CodeApp || ipc.Unmarshal(failure, &f) != nil {
		return failure
	}
	why := cmp.Or(w.whyLeftBehind(f.Message), process.Denial(f.Message))
	var fields map[uint64]cbor.RawMessage // keeps those that a later SDK has added
	if why == "" || ipc.Unmarshal(failure, &fields) != nil {
		return failure
	}
	fields[failureMessageKey] = ipc.Marshal(f.Message + "\nraygo: " + why)
	// Python shows its traceback in place of the message.
	if slices.ContainsFunc(f.Causes, func(c model.Cause) bool { return c.Name == "python" }) {
		fields[failureStackKey] = ipc.Marshal(strings.TrimSuffix(f.Stack, "\n") + "\nraygo: " + why + "\n")
	}
	return ipc.Marshal(fields)
}
