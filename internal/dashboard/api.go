package dashboard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Bounds of answers.
const (
	answerWait = 15 * time.Second // for a peer
	maxRows    = 10_000           // in one answer
)

// routes registers the page's API.
func (s *server) routes(mux *http.ServeMux) {
	mux.HandleFunc("GET /api/self", s.self)
	mux.HandleFunc("GET /api/live", s.serveLive)
	mux.HandleFunc("GET /api/logs/{id}", s.serveLogs)
	mux.HandleFunc("GET /api/timeline", s.serveTimeline)
	mux.HandleFunc("POST /api/cancel/{id}", s.cancel)
	mux.HandleFunc("GET /api/status", answer[ipc.ClusterStatus](s, ipc.QueryStatus))
	mux.HandleFunc("GET /api/nodes", list[ipc.NodeRow](s, ipc.QueryNodes))
	mux.HandleFunc("GET /api/workers", list[ipc.WorkerRow](s, ipc.QueryWorkers))
	mux.HandleFunc("GET /api/actors", list[ipc.ActorRow](s, ipc.QueryActors))
	mux.HandleFunc("GET /api/placement_groups", list[ipc.GroupRow](s, ipc.QueryGroups))
	mux.HandleFunc("GET /api/jobs", list[ipc.JobRow](s, ipc.QueryJobs))
	mux.HandleFunc("GET /api/job/{id}", list[ipc.JobRow](s, ipc.QueryJobs))
	mux.HandleFunc("GET /api/tasks", list[ipc.TaskRow](s, ipc.QueryTasks))
	mux.HandleFunc("GET /api/objects", list[ipc.ObjectRow](s, ipc.QueryObjects))
	mux.HandleFunc("GET /api/object/{id}", list[ipc.ObjectRow](s, ipc.QueryObject))
	mux.HandleFunc("GET /api/task/{id}", answer[ipc.Explanation](s, ipc.QueryExplain))
	mux.HandleFunc("GET /api/functions", answer[ipc.Functions](s, ipc.QueryFunctions))
	mux.HandleFunc("GET /api/stream", answer[ipc.Stream](s, ipc.QueryStream))
	mux.HandleFunc("GET /api/series", s.serveSeries)
	mux.HandleFunc("GET /api/memory", answer[ipc.MemoryReport](s, ipc.QueryMemory))
	mux.HandleFunc("GET /api/holds", answer[ipc.Summary](s, ipc.QuerySummary))
}

// asked builds the query for a request.
func asked(r *http.Request, op string) (*ipc.Query, error) {
	q := &ipc.Query{Op: op, ID: r.PathValue("id")}
	v := r.URL.Query()
	q.Filters, q.Page, q.Sort = v["filter"], v.Get("page"), v.Get("sort")
	var err error
	if q.Limit, err = number(v, "limit", maxRows); err != nil {
		return nil, err
	}
	if q.Width, err = number(v, "width", maxRows); err != nil {
		return nil, err
	}
	if q.From, err = moment(v, "from"); err != nil {
		return nil, err
	}
	if q.To, err = moment(v, "to"); err != nil {
		return nil, err
	}
	job := v.Get("job")
	switch op {
	case ipc.QueryFunctions, ipc.QueryStream:
		q.ID = job
	case ipc.QueryExplain:
		q.Detail = true
	default:
		if job != "" {
			q.Filters = append(q.Filters, "job_id="+job)
		}
	}
	if op == ipc.QueryJobs && q.ID != "" {
		q.Filters, q.ID, q.Detail = []string{"job_id=" + q.ID}, "", true
	}
	if op == ipc.QuerySummary {
		q.ID, q.Detail = "objects", true
	}
	return q, nil
}

// number parses an optional parameter from 1 to most. It returns 0 if it is absent.
func number(v url.Values, name string, most int) (int, error) {
	s := v.Get(name)
	if s == "" {
		return 0, nil
	}
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 || n > most {
		return 0, fmt.Errorf("%s=%s is not a number from 1 to %d", name, s, most)
	}
	return n, nil
}

// moment reads a time in Unix milliseconds.
func moment(v url.Values, name string) (time.Time, error) {
	s := v.Get(name)
	if s == "" {
		return time.Time{}, nil
	}
	ms, err := strconv.ParseInt(s, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("%s=%s is not a time in Unix milliseconds", name, s)
	}
	return time.UnixMilli(ms), nil
}

// answer serves questions whose answer is one T.
func answer[T any](s *server, op string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		q, err := asked(r, op)
		if err != nil {
			refuse(w, http.StatusBadRequest, err)
			return
		}
		v, err := one[T](r.Context(), s.src, q)
		reply(w, v, err)
	}
}

// list serves questions whose answer is rows, which come in parts.
func list[R any](s *server, op string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		q, err := asked(r, op)
		if err != nil {
			refuse(w, http.StatusBadRequest, err)
			return
		}
		v, err := rows[R](r.Context(), s.src, q)
		reply(w, v, err)
	}
}

func one[T any](ctx context.Context, src Source, q *ipc.Query) (*T, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	v := new(T)
	err := src.Ask(ctx, q, func(body []byte) error { return ipc.Unmarshal(body, v) })
	return v, err
}

func rows[R any](ctx context.Context, src Source, q *ipc.Query) (*ipc.Rows[R], error) {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	all := &ipc.Rows[R]{Rows: []R{}}
	err := src.Ask(ctx, q, func(body []byte) error {
		var part ipc.Rows[R]
		if err := ipc.Unmarshal(body, &part); err != nil {
			return err
		}
		before := all.Rows
		*all = part
		all.Rows = append(before, part.Rows...)
		return nil
	})
	return all, err
}

// series asks for time series and joins the parts of the answer.
func series(ctx context.Context, src Source, q *ipc.Query) (*ipc.Series, error) {
	ctx, cancel := context.WithTimeout(ctx, answerWait)
	defer cancel()
	all := &ipc.Series{Rows: []ipc.PeerSeries{}}
	err := src.Ask(ctx, q, func(body []byte) error {
		var part ipc.Series
		if err := ipc.Unmarshal(body, &part); err != nil {
			return err
		}
		all.Rows, all.Peers, all.Width = append(all.Rows, part.Rows...), part.Peers, part.Width
		return nil
	})
	return all, err
}

func (s *server) serveSeries(w http.ResponseWriter, r *http.Request) {
	q, err := asked(r, ipc.QuerySeries)
	if err != nil {
		refuse(w, http.StatusBadRequest, err)
		return
	}
	v, err := series(r.Context(), s.src, q)
	reply(w, v, err)
}

// about describes the server to the page.
type about struct {
	Version   string `json:"version"`
	Peer      string `json:"peer"`
	Report    bool   `json:"report"` // there is no server: the page is a saved report
	CanCancel bool   `json:"can_cancel"`
}

func (s *server) self(w http.ResponseWriter, _ *http.Request) {
	reply(w, about{Version: s.options.Version, Peer: s.options.Peer, CanCancel: s.options.CanCancel}, nil)
}

// cancel ends a task, or a job with all of its tasks.
func (s *server) cancel(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get(cancelHeader) != "cancel" {
		refuse(w, http.StatusForbidden,
			fmt.Errorf("cancel %s: the request lacks the header %s: cancel", r.PathValue("id"), cancelHeader))
		return
	}
	force := r.URL.Query().Get("force")
	q := &ipc.Query{Op: ipc.QueryCancel, ID: r.PathValue("id"), Force: force == "1" || force == "true"}
	v, err := one[ipc.CancelReport](r.Context(), s.src, q)
	reply(w, v, err)
}

// reply sends an answer, or why there is none.
func reply(w http.ResponseWriter, v any, err error) {
	if err != nil {
		refuse(w, statusOf(err), err)
		return
	}
	b, err := json.Marshal(v)
	if err != nil {
		refuse(w, http.StatusInternalServerError, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_, _ = w.Write(b)
}

func refuse(w http.ResponseWriter, status int, err error) {
	b, _ := json.Marshal(map[string]string{"error": err.Error()})
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(b)
}

// statusOf maps an error to an HTTP status. A peer's refusal gets a different one than no answer.
func statusOf(err error) int {
	var f *model.Failure
	switch {
	case errors.As(err, &f) && f.Code == model.CodeNotYours:
		return http.StatusForbidden
	case errors.As(err, &f) && f.Code == model.CodeQueueFull:
		return http.StatusServiceUnavailable
	case errors.As(err, &f):
		return http.StatusBadRequest
	case errors.Is(err, context.DeadlineExceeded):
		return http.StatusGatewayTimeout
	}
	return http.StatusBadGateway
}
