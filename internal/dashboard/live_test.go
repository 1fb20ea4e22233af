package dashboard_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raygo/raygo/internal/dashboard"
	"github.com/raygo/raygo/internal/ipc"
)

// counted counts the questions that are put to a peer, which takes a while to answer them,
// or is away.
type counted struct {
	asked atomic.Int32
	takes time.Duration
	away  atomic.Bool
}

func (c *counted) Ask(_ context.Context, q *ipc.Query, fn func([]byte) error) error {
	c.asked.Add(1)
	if c.away.Load() {
		return errors.New("no peer answers")
	}
	time.Sleep(c.takes)
	return fn(ipc.Marshal(map[int]int{}))
}

// watch opens pages that are told how things are. They are closed by the returned function,
// which gives what each was told.
func watch(t *testing.T, h http.Handler, pages int) (end func() []string) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	var open sync.WaitGroup
	var all []*httptest.ResponseRecorder
	for range pages {
		w := httptest.NewRecorder()
		all = append(all, w)
		open.Go(func() { h.ServeHTTP(w, httptest.NewRequestWithContext(ctx, http.MethodGet, "/api/live", nil)) })
	}
	return func() (told []string) {
		stop()
		open.Wait()
		for _, w := range all {
			told = append(told, w.Body.String())
		}
		return told
	}
}

// The peer is asked once for all pages, and not at all without one.
//
// behaviour 261
func TestPeersAreAskedForOpenPagesOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &counted{}
		h := dashboard.New(source, dashboard.Options{})
		time.Sleep(time.Minute)
		if n := source.asked.Load(); n != 0 {
			t.Errorf("before a page was open the peer was asked %d times", n)
		}
		end := watch(t, h, 3)
		time.Sleep(10*time.Second - time.Millisecond)
		for i, told := range end() {
			if n := strings.Count(told, "event: status\n"); n != 10 {
				t.Errorf("page %d was told %d times in 10 s how peers are", i, n)
			}
		}
		n := source.asked.Load()
		if n != 3*10 {
			t.Errorf("for three pages the peer was asked %d questions in 10 s, want three each second", n)
		}
		time.Sleep(time.Minute)
		if more := source.asked.Load() - n; more != 0 {
			t.Errorf("with all pages closed the peer was asked %d times", more)
		}
	})
}

// What takes peers long is asked for less often.
func TestSlowAnswersAreAskedForLessOften(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &counted{takes: 200 * time.Millisecond}
		end := watch(t, dashboard.New(source, dashboard.Options{}), 1)
		time.Sleep(time.Minute)
		end()
		if busy := time.Duration(source.asked.Load()) * source.takes; busy > 5*time.Second || busy < 2*time.Second {
			t.Errorf("answering took the peer %s of a minute", busy)
		}
	})
}

// A page is told that its peer is away, and goes on when that is back.
//
// behaviour 262
func TestAPageGoesOnWhenItsPeerIsBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := &counted{}
		end := watch(t, dashboard.New(source, dashboard.Options{}), 1)
		for _, away := range []bool{true, false} {
			time.Sleep(3500 * time.Millisecond)
			source.away.Store(away)
		}
		time.Sleep(3500 * time.Millisecond)
		told := end()[0]
		before, after, ok := strings.Cut(told, `"no peer answers"`)
		if !ok || !strings.Contains(before, "event: status") || !strings.Contains(after, "event: status") {
			t.Errorf("it was told %s", told)
		}
	})
}

// One more stream than there may be is refused with what to do, and let in when one has ended.
func TestTooManyStreams(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := dashboard.New(&counted{}, dashboard.Options{})
		end := watch(t, h, 64)
		synctest.Wait()
		if r, body := get(t, h, "/api/live"); r.StatusCode != http.StatusServiceUnavailable ||
			!strings.Contains(body, "close other pages") {
			t.Errorf("%s: %s", r.Status, body)
		}
		end()
		end = watch(t, h, 1)
		synctest.Wait()
		if told := end()[0]; !strings.Contains(told, "event: status") {
			t.Errorf("later it is told %s", told)
		}
	})
}

// A page of another origin, which cannot send our header, changes nothing; what the page
// itself may do the browser is told.
func TestWhatOtherPagesCannotDo(t *testing.T) {
	source := answers{ipc.QueryCancel: {&ipc.CancelReport{Stopped: 1}}}
	h := dashboard.New(source, dashboard.Options{})
	for header, want := range map[string]int{"": http.StatusForbidden, "cancel": http.StatusOK} {
		w := httptest.NewRecorder()
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/api/cancel/00", nil)
		r.Header.Set("X-Raygo", header)
		h.ServeHTTP(w, r)
		if w.Code != want {
			t.Errorf("with X-Raygo: %q a task is cancelled with %d: %s", header, w.Code, w.Body)
		}
	}
	for _, path := range []string{"/", "/page/app.js", "/api/jobs", "/nothing"} {
		r, _ := get(t, h, path)
		for name, want := range map[string]string{
			"Content-Security-Policy": "default-src 'none'; script-src 'self';", "X-Content-Type-Options": "nosniff",
			"X-Frame-Options": "DENY", "Referrer-Policy": "no-referrer", "Cross-Origin-Resource-Policy": "same-origin",
		} {
			if got := r.Header.Get(name); !strings.HasPrefix(got, want) {
				t.Errorf("%s: %s is %q", path, name, got)
			}
		}
		if got := r.Header.Get("Access-Control-Allow-Origin"); got != "" {
			t.Errorf("%s is for pages of %s", path, got)
		}
	}
}
