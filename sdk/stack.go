package raygo

import (
	"reflect"
	"runtime"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
)

// maxStacks bounds the text of all goroutines. The peer cuts it further.
const maxStacks = 1 << 20

// sendStack answers a Stack frame.
func (w *worker) sendStack() error {
	var answer ipc.Stack
	w.s.mu.Lock()
	if w.current != nil {
		answer.Task = w.current.id.String()
	}
	w.s.mu.Unlock()
	if answer.Task != "" && w.hosted == nil { // a hosted worker's process has goroutines that are not its job's
		all := make([]byte, maxStacks)
		answer.Text = strings.ToValidUTF8(usersGoroutines(string(all[:runtime.Stack(all, true)])), "?")
	}
	return w.s.out.now(ipc.AppendBody(nil, ipc.TypeStack, &answer))
}

// usersGoroutines keeps of a dump the task's goroutine, which comes first, and those that tasks started.
func usersGoroutines(dump string) string {
	sdk := reflect.TypeFor[worker]().PkgPath()
	system := []string{sdk + ".", reflect.TypeFor[ipc.Conn]().PkgPath() + ".", "os/signal.", "runtime."}
	isUsers := func(function string) bool {
		isPrefix := func(prefix string) bool { return strings.HasPrefix(function, prefix) }
		return function != "" && !slices.ContainsFunc(system, isPrefix)
	}
	var kept []string
	for goroutine := range strings.SplitSeq(strings.TrimSpace(dump), "\n\n") {
		above, _, isTask := strings.Cut(goroutine, "\n"+sdk+".(*running).call(")
		switch {
		case isTask:
			kept = slices.Insert(kept, 0, above)
		case !strings.Contains(goroutine, "\ncreated by "): // main, which waits for a signal
		case isUsers(outermostFunction(goroutine)):
			kept = append(kept, goroutine)
		}
	}
	return strings.Join(kept, "\n\n") + "\n"
}

// outermostFunction returns the line of the function in which a goroutine began. It looks through WaitGroup.Go and
// time.AfterFunc, so it returns "" for a goroutine of theirs that has not run yet: nobody can tell whose that is.
func outermostFunction(goroutine string) string {
	_, frames, _ := strings.Cut(goroutine, "\n") // the first line has the goroutine's number and state
	for _, line := range slices.Backward(strings.Split(frames, "\n")) {
		function := strings.TrimPrefix(line, "created by ")
		pkg, _, _ := strings.Cut(function, ".")
		if !strings.HasPrefix(line, "\t") && pkg != "sync" && pkg != "time" {
			return function
		}
	}
	return ""
}
