package node

import (
	"net/http"
	"strings"
	"testing"
)

// What a peer does inside is told to its owner alone.
func TestProfiles(t *testing.T) {
	n := running(t, Config{Private: true, CPUs: 1})
	for _, c := range []struct {
		path, token string
		status      int
		has         string
	}{
		{"goroutine?debug=1", n.port.Token, http.StatusOK, "goroutine profile: total"},
		{"heap", n.port.Token, http.StatusOK, "\x1f\x8b"},
		{"profile?seconds=1", n.port.Token, http.StatusOK, "\x1f\x8b"},
		{"profile?seconds=0", n.port.Token, http.StatusBadRequest, "want 1 to 300"},
		{"nothing", n.port.Token, http.StatusNotFound, "want one of profile, "},
		{"heap", "", http.StatusUnauthorized, "token"},
	} {
		status, body := get(t, n, "/debug/pprof/"+c.path, n.port.Addr, c.token)
		if status != c.status || !strings.Contains(body, c.has) {
			t.Errorf("%s: %d: %.200q", c.path, status, body)
		}
	}
}
