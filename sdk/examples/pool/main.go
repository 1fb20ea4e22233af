// Command pool serves requests from a pool of actors. Each loads a table of primes once, and then answers
// from it. A request goes to whichever actor is free.
//
//	go run ./sdk/examples/pool
//	go run ./sdk/examples/pool -listen 127.0.0.1:8080    # then ask for /prime/1000
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strconv"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// Table stands for anything that is dear to load, such as a model.
type Table struct{ primes []int }

// The actor, its method, and an error that keeps its identity on the way back.
var (
	NewTable = raygo.Actor0(newTable, raygo.MaxRestarts(-1))
	// A lookup changes nothing, so it may run again if its actor restarts.
	Nth = raygo.Method1((*Table).Nth, raygo.MaxRetries(2), raygo.Timeout(time.Minute))

	ErrRange = raygo.RegisterSentinel("pool.ErrRange", errors.New("the table has no such prime"))
)

func newTable(_ context.Context) (*Table, error) {
	const limit = 10_000_000
	t, composite := &Table{}, make([]bool, limit)
	for n := 2; n < limit; n++ {
		if composite[n] {
			continue
		}
		t.primes = append(t.primes, n)
		for multiple := 2 * n; multiple < limit; multiple += n {
			composite[multiple] = true
		}
	}
	return t, nil
}

// Nth returns the nth prime.
func (t *Table) Nth(_ context.Context, n int) (int, error) {
	if n < 1 || n > len(t.primes) {
		return 0, ErrRange
	}
	return t.primes[n-1], nil
}

type service struct{ tables *raygo.Pool[*Table] }

// nth asks the pool. Calls fail while this program's own peer restarts, so it waits up to a minute for that.
func (s service) nth(ctx context.Context, n int) (int, error) {
	for giveUp := time.After(time.Minute); ; {
		prime, err := raygo.Get(ctx, Nth.On(s.tables)(ctx, n))
		if !errors.Is(err, raygo.ErrPeerDied) {
			return prime, err
		}
		select {
		case <-time.After(100 * time.Millisecond):
		case <-giveUp:
			return 0, err
		case <-ctx.Done():
			return 0, err
		}
	}
}

func (s service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx := r.Context() // a client that hangs up cancels its call
	n, err := strconv.Atoi(r.PathValue("n"))
	if err != nil {
		http.Error(w, "want a whole number, as in /prime/1000", http.StatusBadRequest)
		return
	}
	switch prime, err := s.nth(ctx, n); {
	case errors.Is(err, ErrRange):
		http.Error(w, ErrRange.Error(), http.StatusNotFound)
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	default:
		fmt.Fprintf(w, "prime %d is %d\n", n, prime)
	}
}

func main() {
	listen := flag.String("listen", "", "serve at this address; without it, answer three requests and end")
	size := flag.Int("actors", 2, "actors in the pool")
	flag.Parse()
	raygo.Main(func(ctx context.Context) error {
		tables, err := raygo.NewPool(ctx, *size, NewTable.Remote)
		if err != nil {
			return err
		}
		defer tables.Close()
		mux := http.NewServeMux()
		mux.Handle("GET /prime/{n}", service{tables})
		if *listen == "" {
			return demonstrate(ctx, mux)
		}
		server := &http.Server{Addr: *listen, Handler: mux, ReadHeaderTimeout: 10 * time.Second}
		lasting := context.WithoutCancel(ctx) // requests carry the session, and outlast Ctrl-C
		server.BaseContext = func(net.Listener) context.Context { return lasting }
		drained := make(chan error, 1)
		context.AfterFunc(ctx, func() { drained <- server.Shutdown(lasting) })
		if err := server.ListenAndServe(); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return <-drained
	}, raygo.DrainTime(30*time.Second))
}

func demonstrate(ctx context.Context, handler http.Handler) error {
	for _, path := range []string{"/prime/1", "/prime/1000", "/prime/500000"} {
		answer := httptest.NewRecorder()
		handler.ServeHTTP(answer, httptest.NewRequestWithContext(ctx, http.MethodGet, path, nil))
		if answer.Code != http.StatusOK {
			return fmt.Errorf("GET %s: %s", path, answer.Body)
		}
		fmt.Print(answer.Body)
	}
	return nil
}
