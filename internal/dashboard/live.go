package dashboard

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// How often open pages are updated. Slow queries are made less often, to limit their share of the
// peers' time.
const (
	liveEvery = time.Second
	liveShare = 50 // a query is repeated after this many times its duration
	liveMost  = 10 * time.Second
	liveRows  = 200 // jobs
)

// live caches answers for all open pages. The first page that finds an answer stale refreshes it,
// so no queries are made while no page is open.
type live struct {
	src Source

	mu      sync.Mutex // guards answers, not what is in them
	answers map[string]*shared
}

// shared is the cached answer to one query.
type shared struct {
	turn chan struct{} // a lock for the fields below
	last time.Time     // when it was asked for
	next time.Time     // when it becomes stale
	told *told
}

// told is an answer, or why there is none. It does not change.
type told struct {
	json []byte
	err  error
}

func newLive(src Source) *live { return &live{src: src, answers: map[string]*shared{}} }

// get returns the cached answer for key, after calling ask if it is stale.
func (l *live) get(ctx context.Context, key string, ask func(context.Context) (any, error)) (*told, error) {
	l.mu.Lock()
	a := l.answers[key]
	if a == nil {
		a = &shared{turn: make(chan struct{}, 1)}
		l.answers[key] = a
	}
	l.mu.Unlock()
	select {
	case a.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-a.turn }()
	if now := time.Now(); now.After(a.next) {
		v, err := ask(ctx)
		if ctx.Err() != nil { // this page was closed: the next one asks
			return nil, ctx.Err()
		}
		a.told = &told{err: err}
		if err == nil {
			a.told.json, a.told.err = json.Marshal(v)
		}
		a.last = now
		a.next = now.Add(min(max(liveEvery*9/10, time.Since(now)*liveShare), liveMost))
	}
	return a.told, nil
}

// forget drops what no page has asked for in a while.
func (l *live) forget() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, a := range l.answers {
		select {
		case a.turn <- struct{}{}:
			if time.Since(a.last) > 2*liveMost {
				delete(l.answers, key)
			}
			<-a.turn
		default: // it is in use
		}
	}
}

// serveLive sends updates to a page about once a second, until it is closed.
func (s *server) serveLive(w http.ResponseWriter, r *http.Request) {
	leave, ok := s.enter(w)
	if !ok {
		return
	}
	defer leave()
	defer s.live.forget()
	ctx, job := r.Context(), r.URL.Query().Get("job")
	e, had := begin(w), map[string]*told{}
	tick := time.NewTicker(liveEvery)
	defer tick.Stop()
	for {
		if err := s.tell(ctx, e, job, had); err != nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// tell sends the answers that the page has not seen. It fails only if the page is gone; a peer's
// errors are sent as events.
func (s *server) tell(ctx context.Context, e *events, job string, had map[string]*told) error {
	for _, about := range []struct {
		event, key string
		ask        func(context.Context) (any, error)
	}{
		{"status", "status", func(ctx context.Context) (any, error) {
			return one[ipc.ClusterStatus](ctx, s.src, &ipc.Query{Op: ipc.QueryStatus})
		}},
		{"functions", "functions " + job, func(ctx context.Context) (any, error) {
			return one[ipc.Functions](ctx, s.src, &ipc.Query{Op: ipc.QueryFunctions, ID: job})
		}},
		{"jobs", "jobs", func(ctx context.Context) (any, error) { return s.jobs.list(ctx, s.src) }},
	} {
		now, err := s.live.get(ctx, about.key, about.ask)
		if err != nil {
			return err
		}
		var refused *model.Failure
		switch {
		case now == had[about.event]:
		case now.err == nil:
			err = e.send(about.event, now.json)
		default:
			err = e.send("problem", map[string]string{"error": now.err.Error(), "of": about.event})
		}
		had[about.event] = now
		if err != nil {
			return err
		}
		if now.err != nil && !errors.As(now.err, &refused) { // the peer does not answer, so skip the rest
			return nil
		}
	}
	return nil
}
