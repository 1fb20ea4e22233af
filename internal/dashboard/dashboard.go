// Package dashboard serves the web dashboard of a cluster: its static files and its queries. The data comes from a
// Source. The caller is responsible for authentication.
package dashboard

import (
	"bytes"
	"context"
	"crypto/sha256"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

//go:embed page
var embedded embed.FS

// Source answers questions about a cluster: a peer itself, or a command's connections to
// one. Many may ask at once.
type Source interface {
	// Ask calls fn with each part of the answer, in order: CBOR of what the Query's Op
	// says. It returns once the answer is whole, fn fails, or ctx ends. The error of a
	// peer that refuses is a *raygo.Failure; others mean that none answers.
	Ask(ctx context.Context, q *ipc.Query, fn func(body []byte) error) error
}

// Options configure the page.
type Options struct {
	Version   string // of raygo
	Peer      string // the ID of the peer that answers
	CanCancel bool   // whether it offers to cancel tasks and jobs; the peer decides in any case
	Files     fs.FS  // index.html and what it needs; nil for those in this package
}

// policy lets the page load and run only its own files. So text from a task cannot run, even if it
// gets into the HTML.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; font-src 'self'; " +
	"connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// cancelHeader has to be on requests that change something. A page of another origin
// cannot send it.
const cancelHeader = "X-Raygo"

// server answers the requests of all pages.
type server struct {
	src     Source
	options Options
	files   fs.FS
	live    *live
	jobs    liveJobs
	streams chan struct{} // semaphore for open streams
}

// New makes the handler of a page. All addresses in the page are relative, so that it can
// be under any path.
func New(src Source, o Options) http.Handler {
	s := &server{src: src, options: o, files: o.Files, live: newLive(src), streams: make(chan struct{}, maxStreams)}
	if s.files == nil {
		s.files, _ = fs.Sub(embedded, "page") // it fails for bad names only
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, r *http.Request) { s.file(w, r, "index.html") })
	mux.HandleFunc("GET /page/{name...}", func(w http.ResponseWriter, r *http.Request) {
		s.file(w, r, r.PathValue("name"))
	})
	s.routes(mux)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("X-Frame-Options", "DENY")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		// The page hands a timeline to a window that it opens.
		h.Set("Cross-Origin-Opener-Policy", "same-origin-allow-popups")
		h.Set("Cache-Control", "no-cache")
		mux.ServeHTTP(w, r)
	})
}

// file serves one of the page's static files.
func (s *server) file(w http.ResponseWriter, r *http.Request, name string) {
	b, err := fs.ReadFile(s.files, name)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrInvalid) {
		http.NotFound(w, r)
		return
	}
	if err != nil {
		refuse(w, http.StatusInternalServerError, fmt.Errorf("read %s of the page: %w", name, err))
		return
	}
	w.Header().Set("ETag", fmt.Sprintf(`"%x"`, sha256.Sum256(b)))
	http.ServeContent(w, r, path.Base(name), time.Time{}, bytes.NewReader(b))
}
