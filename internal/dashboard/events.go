package dashboard

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

// Limits of event streams.
const (
	maxStreams = 64               // at once, of all pages
	readWait   = 30 * time.Second // for a browser to read what was sent
)

// events writes server-sent events.
type events struct {
	w http.ResponseWriter
	c *http.ResponseController
}

// begin makes the answer to a request a stream of events.
func begin(w http.ResponseWriter) *events {
	w.Header().Set("Content-Type", "text/event-stream")
	return &events{w, http.NewResponseController(w)}
}

// send sends v as a JSON event. A []byte must be JSON already.
func (e *events) send(name string, v any) error {
	b, ok := v.([]byte)
	if !ok {
		var err error
		if b, err = json.Marshal(v); err != nil {
			return err
		}
	}
	return e.write("event: %s\ndata: %s\n\n", name, b)
}

// beat sends a keep-alive.
func (e *events) beat() error { return e.write(":\n\n") }

func (e *events) write(format string, args ...any) error {
	if err := e.c.SetWriteDeadline(time.Now().Add(readWait)); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return err
	}
	if _, err := fmt.Fprintf(e.w, format, args...); err != nil {
		return err
	}
	return e.c.Flush()
}

// enter reserves a slot for a stream. If none is free, it refuses the request and reports false.
func (s *server) enter(w http.ResponseWriter) (leave func(), ok bool) {
	select {
	case s.streams <- struct{}{}:
		return func() { <-s.streams }, true
	default:
		refuse(w, http.StatusServiceUnavailable,
			fmt.Errorf("%d streams are open, the limit: close other pages", maxStreams))
		return nil, false
	}
}

// serveLogs sends what a task or a job writes, as it comes.
func (s *server) serveLogs(w http.ResponseWriter, r *http.Request) {
	leave, ok := s.enter(w)
	if !ok {
		return
	}
	defer leave()
	e := begin(w)
	if e.beat() != nil {
		return
	}
	var missing []string
	err := s.src.Ask(r.Context(), &ipc.Query{Op: ipc.QueryLogs, ID: r.PathValue("id"), Follow: true},
		func(body []byte) error {
			var part ipc.LogChunk
			if err := ipc.Unmarshal(body, &part); err != nil {
				return err
			}
			missing = append(missing, part.Missing...)
			if len(part.Lines) == 0 {
				return nil
			}
			return e.send("lines", part.Lines)
		})
	if err != nil {
		_ = e.send("problem", map[string]string{"error": err.Error()})
		return
	}
	_ = e.send("end", map[string]any{"missing": missing})
}

// serveTimeline streams the timeline as a Chrome trace, which may be large.
func (s *server) serveTimeline(w http.ResponseWriter, r *http.Request) {
	q, err := asked(r, ipc.QueryTimeline)
	if err != nil {
		refuse(w, http.StatusBadRequest, err)
		return
	}
	c, begun := http.NewResponseController(w), false
	var peers ipc.Asked
	var dropped ipc.Dropped
	err = s.src.Ask(r.Context(), q, func(body []byte) error {
		var part ipc.Timeline
		if err := ipc.Unmarshal(body, &part); err != nil {
			return err
		}
		peers, dropped = part.Peers, part.Dropped
		_ = c.SetWriteDeadline(time.Now().Add(readWait))
		for i := range part.Events {
			b, err := json.Marshal(&part.Events[i])
			if err != nil {
				return err
			}
			before := ",\n"
			if !begun {
				begun, before = true, `{"traceEvents":[`
				w.Header().Set("Content-Type", "application/json")
			}
			if _, err := fmt.Fprintf(w, "%s%s", before, b); err != nil {
				return err
			}
		}
		return nil
	})
	switch {
	case err != nil && begun:
		panic(http.ErrAbortHandler) // so that the browser sees that it is not whole
	case err != nil:
		refuse(w, statusOf(err), err)
	case begun && peers.Asked == 0:
		_, _ = w.Write([]byte("]}\n"))
	case begun:
		b, _ := json.Marshal(&peers) // numbers and strings
		if dropped != (ipc.Dropped{}) {
			counts, _ := json.Marshal(&dropped)
			b = fmt.Appendf(b, `,"dropped":%s`, counts)
		}
		_, _ = fmt.Fprintf(w, "],\"peers\":%s}\n", b)
	default:
		reply(w, &ipc.Timeline{Events: []ipc.TraceEvent{}, Peers: peers, Dropped: dropped}, nil)
	}
}
