// Package unsaved detects state that restoring or upgrading an actor would lose, so that the operation can be
// refused.
package unsaved

import (
	"bytes"
	"fmt"
	"maps"
	"math/bits"
	"os"
	"reflect"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"
)

// maxStacks bounds the bytes of the goroutines' stacks that are looked at.
const maxStacks = 1 << 20

// ending is the time for a goroutine that has done its work to end.
const ending = 200 * time.Millisecond

const (
	processRemedy = "and a restore does not run the constructor: " +
		"do that again in a method AfterRestore(context.Context) error of the state"
	fieldRemedy = "is not exported, so a restore would lose it: export it, rebuild it in a method " +
		"AfterRestore(context.Context) error, or tag it `raygo:\"-\"` if it is saved in another way or not needed"
)

// Watch follows one actor from before its constructor on. It is not safe for concurrent use.
type Watch struct {
	state reflect.Type
	load  func(checkpoint []byte) any

	// before is the process as the constructor has found it. It is nil if the process is not watched.
	before *process
	// most is the largest number of goroutines that a check has found harmless.
	most int

	// unproven has the indexes of the state's own unexported fields that have been empty so far. It is nil until a
	// checkpoint has shown that an encoder gets the state itself.
	unproven []int

	checkpoints uint64
	hasFailed   bool // the latest check
}

type process struct {
	environ []string
	folder  string
	// goroutines has the function of each that runs the user's code, by its ID.
	goroutines map[string]string
}

// New begins to watch an actor whose state has a pointer type. withProcess says whether the actor's goroutines,
// variables and folder are watched too. load makes another state from a checkpoint, or returns nil.
func New(state reflect.Type, withProcess bool, load func(checkpoint []byte) any) *Watch {
	w := &Watch{state: state.Elem(), load: load}
	if withProcess {
		w.before = w.look()
	}
	return w
}

// Check takes each checkpoint with its state, and returns an error if a restore would lose something. Listing the
// goroutines stops the process, so that is done for ever fewer checkpoints, and whenever there are more than before.
func (w *Watch) Check(state any, checkpoint []byte) (err error) {
	w.checkpoints++
	if w.before != nil {
		err = w.checkSettings()
		if err == nil && (w.hasFailed || bits.OnesCount64(w.checkpoints) == 1 || runtime.NumGoroutine() > w.most) {
			err = w.checkGoroutines()
		}
	}
	if err == nil {
		err = w.checkTypes(checkpoint)
	}
	if err == nil {
		err = w.checkFields(reflect.ValueOf(state).Elem(), checkpoint)
	}
	w.hasFailed = err != nil
	return err
}

func (w *Watch) checkGoroutines() error {
	now, began := w.look(), time.Now()
	for function := w.newGoroutine(now); function != ""; function = w.newGoroutine(now) {
		if time.Since(began) > ending {
			return fmt.Errorf("it has started a goroutine that runs %s, %s", function, processRemedy)
		}
		time.Sleep(time.Since(began) + time.Millisecond)
		now = w.look()
	}
	w.most = max(w.most, runtime.NumGoroutine())
	return nil
}

// checkSettings runs at every checkpoint. os.Getwd would take two calls of stat, and one may hang on a mount.
func (w *Watch) checkSettings() error {
	if folder, _ := syscall.Getwd(); folder != w.before.folder {
		return fmt.Errorf("it has changed its working folder, %s", processRemedy)
	}
	for i, variable := range os.Environ() {
		old := w.before.environ
		if isInPlace := i < len(old) && old[i] == variable; !isInPlace && !slices.Contains(old, variable) {
			name, _, _ := strings.Cut(variable, "=")
			return fmt.Errorf("it has set the environment variable %s, %s", name, processRemedy)
		}
	}
	return nil
}

func (w *Watch) newGoroutine(now *process) string {
	for _, id := range slices.Sorted(maps.Keys(now.goroutines)) {
		if _, isOld := w.before.goroutines[id]; !isOld {
			return now.goroutines[id]
		}
	}
	return ""
}

func (w *Watch) look() *process {
	p := &process{environ: os.Environ(), goroutines: map[string]string{}}
	p.folder, _ = syscall.Getwd() // One that was removed counts as another.
	header := regexp.MustCompile(`^goroutine (\d+) `)
	ownFrame := regexp.MustCompile(`(?m)^(?:created by )?((?:main|` + regexp.QuoteMeta(w.state.PkgPath()) +
		`)\.(?:\(.*?\))?[\w.]+)`)
	stacks := make([]byte, maxStacks)
	stacks = stacks[:runtime.Stack(stacks, true)]
	for _, stack := range bytes.Split(stacks, []byte("\n\n"))[1:] { // The first is the caller's.
		head, frame := header.FindSubmatch(stack), ownFrame.FindSubmatch(stack)
		if head != nil && frame != nil {
			p.goroutines[string(head[1])] = string(frame[1])
		}
	}
	return p
}
