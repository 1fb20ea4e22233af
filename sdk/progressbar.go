package raygo

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/term"
)

type progressKey struct{}

// WithProgress returns a context with which [Map], [Reduce], [Shuffle] and [ShuffleRefs] show the bar of
// [ShowProgress] for their calls. They still do not wait.
//
//	counts := raygo.Map(raygo.WithProgress(ctx, "counting"), Count, chunks)
func WithProgress(ctx context.Context, label string) context.Context {
	return context.WithValue(ctx, progressKey{}, label+" ")
}

// watchProgress shows how many of refs are ready, if ctx asks for that. It calls then for each ref that
// it needs no more.
func watchProgress[T any](ctx context.Context, refs []Ref[T], then func(Ref[T])) {
	label, _ := ctx.Value(progressKey{}).(string)
	bar := newProgressBar(ctx, label, len(refs))
	if bar == nil || len(refs) == 0 {
		for _, ref := range refs {
			then(ref)
		}
		return
	}
	refs = slices.Clone(refs)
	backgroundBars.Add(1)
	go func() {
		defer backgroundBars.Add(-1)
		for i := range completionOrder(inBackground(ctx), refs) {
			if sessionFailure(ctx) != nil { // The remaining refs come now, ready or not.
				bar.hide()
				return
			}
			then(refs[i])
			dropLate(&refs[i]) // The bar must not keep a result that the program has dropped.
			bar.advance()
			if bar.done < bar.total {
				bar.show()
			}
		}
		bar.finish()
	}()
}

// dropLate clears a ref and prompts a garbage collection, since those that followed its making may be over.
func dropLate[T any](ref *Ref[T]) {
	s := ref.h.latest().e.s
	*ref = Ref[T]{}
	if s != nil {
		s.mu.Lock()
		s.touch()
		s.mu.Unlock()
	}
}

// backgroundBars counts the goroutines of watchProgress.
var backgroundBars atomic.Int32

// hideBars erases what those have drawn, because a program that has got a value may print it.
func hideBars() {
	if backgroundBars.Load() > 0 {
		setStatusLine("")
	}
}

// progressBar shows how far a loop of Each, or the calls of watchProgress, have come. A nil bar shows nothing.
type progressBar struct {
	// task is the context of the task that runs the loop, whose progress goes to its peer. It is nil
	// in a driver, which draws on its terminal.
	task  context.Context
	label string
	// total is 0 if the number of inputs is not known.
	done, total int
	began       time.Time
}

// newProgressBar returns nil if label is empty, or if nobody would see the bar.
func newProgressBar(ctx context.Context, label string, total int) *progressBar {
	bar := &progressBar{label: label, total: total, began: time.Now()}
	switch {
	case label == "":
		return nil
	case Info(ctx).TaskID != "":
		bar.task = ctx
	case !term.IsTerminal(stderrFD) || os.Getenv("TERM") == "dumb":
		return nil
	}
	return bar
}

const stderrFD = 2

func (b *progressBar) advance() {
	if b == nil {
		return
	}
	b.done++
	if b.task != nil && b.total > 0 {
		Progress(b.task, int64(b.done), int64(b.total))
	}
}

func (b *progressBar) draws() bool { return b != nil && b.task == nil }

func (b *progressBar) show() {
	if !b.draws() {
		return
	}
	line := b.text(time.Since(b.began))
	if width, _, err := term.GetSize(stderrFD); err == nil && width > 0 {
		line = clip(line, width-1) // A line that wraps cannot be erased.
	}
	setStatusLine(line)
}

func (b *progressBar) hide() {
	if b.draws() {
		setStatusLine("")
	}
}

// finish leaves the bar's last state on the screen.
func (b *progressBar) finish() {
	if b.draws() {
		setStatusLine("")
		writeStderr(b.text(time.Since(b.began)) + "\n")
	}
}

func (b *progressBar) text(elapsed time.Duration) string {
	if b.total == 0 {
		return fmt.Sprintf("%s%d done in %s", b.label, b.done, elapsed.Round(time.Second))
	}
	const width = 24
	line := fmt.Sprintf("%s[%-*s] %d/%d in %s",
		b.label, width, strings.Repeat("=", width*b.done/b.total), b.done, b.total, elapsed.Round(time.Second))
	if b.done > 0 && b.done < b.total {
		left := elapsed / time.Duration(b.done) * time.Duration(b.total-b.done)
		line += fmt.Sprintf(", about %s left", left.Round(time.Second))
	}
	return line
}
