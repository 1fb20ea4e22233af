package dashboard_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/dashboard"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// answers is a Source with an answer, in parts, for each operation.
type answers map[string][]any

func (a answers) Ask(_ context.Context, q *ipc.Query, fn func([]byte) error) error {
	parts, ok := a[q.Op]
	if !ok {
		return model.Fail(model.CodeRefused, "this peer does not know the question %q", q.Op)
	}
	for _, v := range parts {
		if err := fn(ipc.Marshal(v)); err != nil {
			return err
		}
	}
	return nil
}

// head is an answer without its body.
type head struct {
	Status     string
	StatusCode int
	Header     http.Header
}

func get(t *testing.T, h http.Handler, path string) (head, string) {
	t.Helper()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, path, nil))
	return head{http.StatusText(w.Code), w.Code, w.Header()}, w.Body.String()
}

// Lists that come in parts are answered as one.
func TestAnswersAreWhole(t *testing.T) {
	part := func(id string) *ipc.Rows[ipc.TaskRow] {
		return &ipc.Rows[ipc.TaskRow]{Rows: []ipc.TaskRow{{TaskID: id}}, Total: 7, Truncated: true, Next: "more" + id}
	}
	h := dashboard.New(answers{ipc.QueryTasks: {part("a"), part("b")}}, dashboard.Options{})
	r, body := get(t, h, "/api/tasks?job=1&limit=2")
	for _, want := range []string{`"task_id":"a"`, `"task_id":"b"`, `"total":7`, `"next":"moreb"`} {
		if !strings.Contains(body, want) {
			t.Errorf("%s lacks %s: %s", r.Status, want, body)
		}
	}
	for path, want := range map[string]int{
		"/api/tasks?limit=x": http.StatusBadRequest,
		"/api/jobs":          http.StatusBadRequest, // the peer refuses
		"/api/nothing":       http.StatusNotFound,
		"/":                  http.StatusOK,
		"/page/index.html":   http.StatusOK,
		"/page/../api.go":    http.StatusTemporaryRedirect,
		"/page/nothing":      http.StatusNotFound,
	} {
		if r, body := get(t, h, path); r.StatusCode != want {
			t.Errorf("%s: %s, want %d: %.200s", path, r.Status, want, body)
		}
	}
}
