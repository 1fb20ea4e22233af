package raygo

import (
	"errors"
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
)

// panicError is a panic of the function.
type panicError struct {
	value any
	place string // file:line of the program, "" if that is not known
	stack string // from there to the function that was called remotely
}

// stackDepth bounds the frames of a stack: a deep recursion has thousands.
const stackDepth = 100

// newPanicError records a panic. Call it from the deferred function that recovered value, while the
// panic's stack is still there.
func newPanicError(value any) *panicError {
	e := &panicError{value: value}
	var pcs [stackDepth]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(1, pcs[:])])
	var stack strings.Builder
	panicked := false
	for {
		f, more := frames.Next()
		switch {
		case f.Function == "runtime.gopanic": // frames above this belong to the recovery
			panicked = true
		case !panicked || strings.HasPrefix(f.Function, "runtime."):
		case strings.HasPrefix(f.Function, sdkPackage+"."):
			more = false // frames below this belong to the SDK
		default:
			if e.place == "" && !standard(f.Function) {
				e.place = fmt.Sprintf("%s:%d", f.File, f.Line)
			}
			fmt.Fprintf(&stack, "%s(…)\n\t%s:%d\n", f.Function, f.File, f.Line)
		}
		if !more {
			break
		}
	}
	e.stack = strings.TrimSuffix(stack.String(), "\n")
	return e
}

func (e *panicError) Error() string {
	text := fmt.Sprintf("panic: %v", e.value)
	if at, ok := e.value.(interface{ Addr() uintptr }); ok && at.Addr() >= 4096 {
		text = fmt.Sprintf("panic: memory fault at %#x: a raygo.View cannot be changed, and it ends with its "+
			"task, as do slices of 64 MiB or more, which are views of shared memory too; "+
			"use slices.Clone for what must live longer", at.Addr())
	}
	if e.place != "" {
		text += ", at " + e.place
	}
	return text
}

// Unwrap returns the panic's value when it is an error.
func (e *panicError) Unwrap() error {
	err, _ := e.value.(error)
	return err
}

// complain prints a driver's error, with the stack of the task that panicked.
func complain(err error) {
	fmt.Fprintln(os.Stderr, "raygo:", err)
	var t *TaskError
	if errors.As(err, &t) && t.Stack != "" {
		fmt.Fprintln(os.Stderr, t.Stack)
	}
}

// standard reports whether a function is in Go's standard library. The first element of its import
// path then has no dot, and differs from the main module's.
func standard(function string) bool {
	first, _, deeper := strings.Cut(function, "/")
	if !deeper { // package.function
		first, _, _ = strings.Cut(function, ".")
	}
	return !strings.Contains(first, ".") && first != "main" && first != mainModule()
}

// mainModule is the first part of the path of the program's own module.
var mainModule = sync.OnceValue(func() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return ""
	}
	first, _, _ := strings.Cut(info.Main.Path, "/")
	return first
})
