package raygo

import (
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/term"
)

// progressBar shows how far a loop of Each has come. A nil bar shows nothing.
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
