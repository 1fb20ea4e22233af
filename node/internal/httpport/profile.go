package httpport

import (
	"fmt"
	"net/http"
	"runtime"
	"runtime/pprof"
	"strconv"
	"time"
)

// The default and the longest duration of a CPU profile.
const (
	profileTime = 10 * time.Second
	profileMost = 5 * time.Minute
)

// serveProfile serves profiles for `go tool pprof`. We avoid net/http/pprof because it registers on
// the default mux, which a program with an embedded peer may expose.
func serveProfile(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("name")
	w.Header().Set("Content-Type", "application/octet-stream")
	if name == "profile" {
		profileCPU(w, r)
		return
	}
	p := pprof.Lookup(name)
	if p == nil {
		names := "profile"
		for _, p := range pprof.Profiles() {
			names += ", " + p.Name()
		}
		http.Error(w, fmt.Sprintf("there is no profile %q: want one of %s", name, names), http.StatusNotFound)
		return
	}
	if name == "heap" {
		runtime.GC() // it shows what was in use at the last collection
	}
	text, _ := strconv.Atoi(r.FormValue("debug"))
	_ = p.WriteTo(w, text)
}

func profileCPU(w http.ResponseWriter, r *http.Request) {
	d := profileTime
	if s := r.FormValue("seconds"); s != "" {
		n, err := strconv.ParseUint(s, 10, 16)
		d = time.Duration(n) * time.Second
		if err != nil || d <= 0 || d > profileMost {
			http.Error(w, fmt.Sprintf("seconds=%s: want 1 to %.0f", s, profileMost.Seconds()), http.StatusBadRequest)
			return
		}
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{}) // the port's timeout would end the request
	if err := pprof.StartCPUProfile(w); err != nil {
		http.Error(w, err.Error()+": one profile of the CPU is taken at a time", http.StatusConflict)
		return
	}
	defer pprof.StopCPUProfile()
	select {
	case <-time.After(d):
	case <-r.Context().Done():
	}
}
