// Package unsaved finds what the restore of an actor would lose, so that its user can be warned first.
//
// It calls none of the user's code and reads none of the state's values. A trial of UnmarshalBinary
// could start goroutines or write files, and a look at the values could race with the actor's goroutines.
package unsaved

import (
	"bytes"
	"fmt"
	"math/bits"
	"os"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
)

// maxStacks bounds the bytes of the goroutines' stacks that are looked at.
const maxStacks = 1 << 20

const remedy = "and a restore does not run the constructor: " +
	"do that again in a method AfterRestore(context.Context) error of the state"

// Watch follows one actor from before its constructor on. It is not safe for concurrent use.
type Watch struct {
	state reflect.Type

	// before is the process as the constructor has found it. It is nil if the process is not watched.
	before *process

	// seen has the IDs of the user's goroutines at the last look, and most is the largest number of
	// goroutines at any checkpoint.
	seen map[string]goroutine
	most int

	checkpoints uint64
	told        map[string]bool
}

type process struct {
	environ    []string
	folder     string
	goroutines map[string]goroutine
}

// goroutine is one that runs the user's code.
type goroutine struct {
	function string
	waits    bool
}

// New begins to watch an actor whose state has a pointer type. withProcess says whether the actor's
// goroutines, variables and folder are watched too.
func New(state reflect.Type, withProcess bool) *Watch {
	w := &Watch{state: state.Elem(), told: map[string]bool{}}
	if withProcess {
		w.before = w.look()
	}
	return w
}

// Check takes each checkpoint, and returns the warnings that are new. It looks at ever fewer of them, and
// whenever there are more goroutines than before.
func (w *Watch) Check(checkpoint []byte) (warnings []string) {
	w.checkpoints++
	running := runtime.NumGoroutine()
	if bits.OnesCount64(w.checkpoints) > 1 && running <= w.most {
		return nil
	}
	w.most = max(w.most, running)
	warn := func(key, format string, args ...any) {
		if !w.told[key] {
			w.told[key] = true
			warnings = append(warnings, fmt.Sprintf(format, args...))
		}
	}
	for _, field := range skippedFields(w.state, checkpoint) {
		warn(field, "the field %s is not exported, so its encoder leaves it out: export it, "+
			"or tag it `raygo:\"-\"` if it is made again or not needed", field)
	}
	if w.before == nil {
		return warnings
	}
	now := w.look()
	for id, g := range now.goroutines {
		_, isOld := w.before.goroutines[id]
		_, wasSeen := w.seen[id]
		if !isOld && (g.waits || wasSeen) { // Any other may be about to end.
			warn("goroutine", "it has started a goroutine that runs %s, %s", g.function, remedy)
		}
	}
	w.seen = now.goroutines
	for _, variable := range now.environ {
		if !slices.Contains(w.before.environ, variable) {
			name, _, _ := strings.Cut(variable, "=")
			warn("environ", "it has set the environment variable %s, %s", name, remedy)
		}
	}
	if now.folder != w.before.folder {
		warn("folder", "it has changed its working folder, %s", remedy)
	}
	return warnings
}

func (w *Watch) look() *process {
	p := &process{environ: os.Environ(), goroutines: map[string]goroutine{}}
	p.folder, _ = os.Getwd() // One that was removed counts as another.
	header := regexp.MustCompile(`^goroutine (\d+) .*?\[(\w+)`)
	ownFrame := regexp.MustCompile(`(?m)^(?:created by )?((?:main|` + regexp.QuoteMeta(w.state.PkgPath()) +
		`)\.(?:\(.*?\))?[\w.]+)`)
	stacks := make([]byte, maxStacks)
	stacks = stacks[:runtime.Stack(stacks, true)]
	for _, stack := range bytes.Split(stacks, []byte("\n\n"))[1:] { // The first is the caller's.
		head, frame := header.FindSubmatch(stack), ownFrame.FindSubmatch(stack)
		if head != nil && frame != nil {
			runs := bytes.HasPrefix(head[2], []byte("runn"))
			p.goroutines[string(head[1])] = goroutine{function: string(frame[1]), waits: !runs}
		}
	}
	return p
}
