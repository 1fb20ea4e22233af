package raygo

import (
	"reflect"
	"runtime"
	"slices"
	"strings"

	"github.com/raygo/raygo/sdk/ipc"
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
	system := []string{sdk + ".", sdk + "/ipc.", "os/signal.", "runtime."}
	var kept []string
	for goroutine := range strings.SplitSeq(strings.TrimSpace(dump), "\n\n") {
		above, _, isTask := strings.Cut(goroutine, "\n"+sdk+".(*running).call(")
		switch {
		case isTask:
			kept = slices.Insert(kept, 0, above)
		case !strings.Contains(goroutine, "\ncreated by "): // main, which waits for a signal
		case !slices.ContainsFunc(system, func(prefix string) bool { return startedIn(goroutine, prefix) }):
			kept = append(kept, goroutine)
		}
	}
	return strings.Join(kept, "\n\n") + "\n"
}

// startedIn reports whether the outermost function of a goroutine's stack begins with prefix. It looks
// through WaitGroup.Go and time.AfterFunc.
func startedIn(goroutine, prefix string) bool {
	for _, line := range slices.Backward(strings.Split(goroutine, "\n")) {
		function := strings.TrimPrefix(line, "created by ")
		if pkg, _, _ := strings.Cut(function, "."); !strings.HasPrefix(line, "\t") && pkg != "sync" && pkg != "time" {
			return strings.HasPrefix(function, prefix)
		}
	}
	return false
}
