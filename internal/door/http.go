package door

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Bounds of a Port.
const (
	maxStrangers = 256 // connections that have not shown the token

	// maxKnown limits the connections that have shown the token.
	maxKnown = 256

	// strangerStay is how long a connection without the token counts against maxStrangers.
	strangerStay = time.Hour

	// idleStay is how long a connection is kept open between requests.
	idleStay = time.Minute

	headerWait  = 5 * time.Second
	requestWait = 30 * time.Second // to read a whole request
	answerWait  = 5 * time.Minute  // to write an answer; slower handlers extend it
	maxHeader   = 16 << 10
	maxBody     = 64 << 10

	// passStay is how long a pass is valid.
	passStay = time.Minute

	// maxPasses limits the unused passes. At the limit, a new pass makes all earlier ones invalid.
	maxPasses = 16
)

// Port serves HTTP on loopback. Every local user can reach that, and so can web pages in a local
// browser. So a request needs the token and a Host that names this machine. The token goes in the
// header "Authorization: Bearer TOKEN" or, for browsers, at the start of the path: /TOKEN/…. A
// cookie would leak, because browsers send it to every port of the machine.
type Port struct {
	Token   string
	Own     http.Handler // serves authenticated requests, with the token stripped from the path
	Healthz bool         // serve /healthz without a token

	known atomic.Int32 // authenticated connections
	door  *Door

	mu sync.Mutex // guards all below

	// passes maps the code of each unused pass to the time when it was made.
	passes map[string]time.Time

	// ended is set once Serve has stopped accepting connections.
	ended bool

	// busy counts the running requests, for Serve to wait on. None is added once ended is set.
	busy sync.WaitGroup
}

// ThisMachine reports whether host is localhost or a loopback address.
func ThisMachine(host string) bool {
	ip, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return host == "localhost" || err == nil && ip.IsLoopback()
}

// Serve answers at l until ctx ends, and returns when all requests have ended. It is called
// once.
func (p *Port) Serve(ctx context.Context, l net.Listener) error {
	p.door = New(Room(maxStrangers, 8), strangerStay)
	s := &http.Server{
		Handler: http.MaxBytesHandler(p, maxBody), ReadHeaderTimeout: headerWait, ReadTimeout: requestWait,
		WriteTimeout: answerWait, IdleTimeout: idleStay, MaxHeaderBytes: maxHeader,
		BaseContext: func(net.Listener) context.Context { return ctx },
		ConnContext: func(ctx context.Context, c net.Conn) context.Context {
			return context.WithValue(ctx, guestKey{}, c)
		},
		ConnState: func(c net.Conn, s http.ConnState) {
			if s == http.StateClosed || s == http.StateHijacked {
				p.door.Leave(c)
				if c.(*guest).known {
					p.known.Add(-1)
				}
			}
		},
	}
	stop := context.AfterFunc(ctx, func() { _ = s.Close() })
	defer stop()
	err := s.Serve(&listener{l, p.door})
	p.mu.Lock()
	p.ended = true
	p.mu.Unlock()
	if !errors.Is(err, http.ErrServerClosed) {
		err = errors.Join(fmt.Errorf("serve HTTP: %w", err), s.Close())
	} else {
		err = nil
	}
	p.busy.Wait()
	return err
}

// begin counts a request as running, unless the port is closed.
func (p *Port) begin() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.ended {
		p.busy.Add(1)
	}
	return !p.ended
}

// guest is a connection to a Port. The goroutine that serves it sets known once a request has shown
// the token.
type guest struct {
	net.Conn
	known bool
}

// guestKey is the context key of a request's guest.
type guestKey struct{}

// listener bounds the connections that have not shown the token.
type listener struct {
	net.Listener
	door *Door
}

// Accept takes the next connection in.
func (l *listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	g := &guest{Conn: c}
	l.door.Enter(g, netip.IPv6Loopback(), c) // the port is open to this machine alone
	return g, nil
}

// ServeHTTP lets requests through that show the token.
func (p *Port) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !p.begin() {
		return
	}
	defer p.busy.Done()
	if p.Healthz && r.URL.Path == "/healthz" {
		_, _ = w.Write([]byte("ok\n"))
		return
	}
	host, _, err := net.SplitHostPort(r.Host)
	if err != nil {
		host = r.Host
	}
	if !ThisMachine(host) { // guards against DNS rebinding
		http.Error(w, "this port accepts only loopback host names: localhost, 127.0.0.1",
			http.StatusMisdirectedRequest)
		return
	}
	first, rest, isDir := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/")
	switch {
	case p.is(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")):
	case p.is(first) && isDir:
		u := *r.URL
		u.Path, u.RawPath = "/"+rest, ""
		r = r.WithContext(r.Context())
		r.URL = &u
	case p.is(first), first == passPath && ofThisUser(r) && p.passed(rest):
		http.Redirect(w, r, "/"+p.Token+"/", http.StatusSeeOther)
		return
	default:
		w.Header().Set("WWW-Authenticate", "Bearer")
		http.Error(w, "a token is required, as /TOKEN/ in the address or Authorization: Bearer TOKEN; 'raygo "+
			"dashboard' and 'raygo metrics --access' print it", http.StatusUnauthorized)
		return
	}
	if g, ok := r.Context().Value(guestKey{}).(*guest); ok && !g.known {
		if p.known.Add(1) > maxKnown {
			p.known.Add(-1)
			w.Header().Set("Connection", "close")
			http.Error(w, fmt.Sprintf("%d connections are open, the limit: close some", maxKnown),
				http.StatusServiceUnavailable)
			return
		}
		g.known = true
		p.door.Leave(g)
	}
	if r.ContentLength == 0 { // nothing is left to read, and the answer may outlast the read timeout
		_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
	}
	p.Own.ServeHTTP(w, r)
}

// is reports whether token is the port's token. The time that it takes does not show how much of it
// is right.
func (p *Port) is(token string) bool {
	return token != "" && subtle.ConstantTimeCompare([]byte(token), []byte(p.Token)) == 1
}

// passPath begins the path of a pass.
const passPath = "open"

// Pass returns a path that redirects to the page. It works once, within a minute, and only for a
// process of this user. So it is safe on a browser's command line, which all users can read.
func (p *Port) Pass() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.passes == nil || len(p.passes) >= maxPasses {
		p.passes = map[string]time.Time{}
	}
	code := rand.Text()
	p.passes[code] = time.Now()
	return "/" + passPath + "/" + code
}

// passed uses up the pass with this code, and reports whether it was valid.
func (p *Port) passed(code string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	made, ok := p.passes[code]
	delete(p.passes, code)
	return ok && time.Since(made) < passStay
}
