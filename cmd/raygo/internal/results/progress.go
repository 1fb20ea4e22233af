package results

import (
	"fmt"
	"io"
	"time"

	"github.com/raygo/raygo/cmd/internal/show"
)

// How often progress is shown: on a terminal, and as lines in a log.
const (
	redrawEvery = 200 * time.Millisecond
	lineEvery   = 5 * time.Second
)

// announced is the size from which a copy is shown as soon as it begins.
const announced = 32 << 20

// Progress shows how far a copy has come. It shows nothing of a small and quick one.
type Progress struct {
	To       io.Writer
	Terminal bool

	total, done  int64 // bytes
	began, shown time.Time
}

// Begin starts to count towards total bytes.
func (p *Progress) Begin(total int64) {
	p.total = total
	p.done = 0
	p.began = time.Now()
	p.shown = p.began
	if total >= announced && !p.Terminal {
		fmt.Fprintf(p.To, "raygo: copying %s\n", show.Bytes(total))
	}
}

func (p *Progress) add(bytes int64, now time.Time) {
	p.done += bytes
	every, format := lineEvery, "%s\n"
	if p.Terminal {
		every = redrawEvery
		format = "\r%s\x1b[K"
	}
	if now.Sub(p.shown) < every {
		return
	}
	p.shown = now
	total := max(p.total, p.done, 1) // files may grow
	rate := int64(float64(p.done) / now.Sub(p.began).Seconds())
	fmt.Fprintf(p.To, format, fmt.Sprintf("raygo: copied %s of %s (%d%%), %s/s",
		show.Bytes(p.done), show.Bytes(total), 100*p.done/total, show.Bytes(rate)))
}

// End clears the line on a terminal.
func (p *Progress) End() {
	if p.Terminal && p.shown.After(p.began) {
		fmt.Fprint(p.To, "\r\x1b[K")
	}
}
