package raygo

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// stamped keeps each line with the time since start.
type stamped struct {
	start time.Time
	mu    sync.Mutex // guards lines
	lines map[time.Duration]string
}

func (s *stamped) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lines[time.Since(s.start)] += string(line)
	return len(line), nil
}

// behaviour 37: a Get warns once, a minute after its own start. One that has returned does not.
func TestOverdueGetsWarn(t *testing.T) {
	const second = time.Second
	gets := []struct{ start, lasts, warns time.Duration }{
		{0, 10 * second, 0}, // sets the timer and leaves
		{20 * second, 200 * second, 80 * second},
		{30 * second, 59 * second, 0},
		{50 * second, 61 * second, 110 * second},
		{400 * second, 61 * second, 460 * second}, // after the timer has run out
	}
	synctest.Test(t, func(t *testing.T) {
		driver, peer := ipc.Pipe(0)
		s, _ := fakeSessionOver(t, driver, peer, config{inside: true}) // no cleanups outside the bubble
		out := &stamped{start: time.Now(), lines: map[time.Duration]string{}}
		s.overdue.to = out
		want := map[time.Duration]string{}
		var all sync.WaitGroup
		for i, get := range gets {
			id := model.NewTaskID(s.welcome.Job, 9, uint32(i+1)).Object(0)
			if get.warns > 0 {
				want[get.warns] = id.String()
			}
			all.Go(func() {
				time.Sleep(get.start) // virtual time
				ctx, cancel := context.WithTimeout(onlyOf(t.Context(), s), get.lasts)
				defer cancel()
				if _, err := Get(ctx, Ref[int]{h: s.intern(id)}); !errors.Is(err, ErrGetTimeout) {
					t.Errorf("Get %d: %v", i, err)
				}
			})
		}
		all.Wait()
		out.mu.Lock()
		defer out.mu.Unlock()
		for at, id := range want {
			if line := out.lines[at]; !strings.Contains(line, id) || strings.Count(line, "\n") != 1 {
				t.Errorf("at %v: %q, want one warning about %s", at, line, id)
			}
		}
		if len(out.lines) != len(want) {
			t.Errorf("warnings: %v, want %d", out.lines, len(want))
		}
	})
}
