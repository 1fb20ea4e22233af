//go:build slow

package main

import (
	"context"
	"io"
	"net/http"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/browsertest"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// These benchmarks time the page's questions:
//
//	go test -tags slow ./cmd/raygo -run '^$' -bench Page -benchtime 21x

const million = 1_000_000

// busyCluster is four peers that have run a million tasks. The page is that of a peer which does
// not own the job.
func busyCluster(b *testing.B) (ctx context.Context, page string) {
	c := peertest.Cluster(b, 4)
	b.Setenv("XDG_RUNTIME_DIR", c.Dir())
	ctx, s, err := raygo.Init(b.Context(), raygo.Address("unix://"+c.Peer(0).Ready.Socket))
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = s.Close() })
	for range 100 {
		runCalls(ctx, b, million/100)
	}
	return ctx, openPage(b, "--address", "unix://"+c.Peer(1).Ready.Socket)
}

func submitCalls(ctx context.Context, n int) []raygo.Ref[int] {
	refs := make([]raygo.Ref[int], n)
	for i := range refs {
		refs[i] = numberTask.Remote(ctx, i)
	}
	return refs
}

func runCalls(ctx context.Context, b *testing.B, n int) {
	if _, err := raygo.GetAll(ctx, submitCalls(ctx, n)); err != nil && ctx.Err() == nil {
		b.Error(err)
	}
}

// spread reports the median of some figures, and their 10th and 90th percentile.
func spread(b *testing.B, figures []float64, unit string) {
	slices.Sort(figures)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(figures[len(figures)/10], "p10-"+unit)
	b.ReportMetric(figures[len(figures)/2], "p50-"+unit)
	b.ReportMetric(figures[len(figures)*9/10], "p90-"+unit)
}

// read fetches an answer to its end, or to that of ctx.
func read(ctx context.Context, b *testing.B, url string) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		b.Error(err)
		return
	}
	resp, err := http.DefaultClient.Do(r)
	if err == nil {
		defer resp.Body.Close()
		_, err = io.Copy(io.Discard, resp.Body)
		if resp.StatusCode != http.StatusOK {
			b.Errorf("%s: %s", url, resp.Status)
		}
	}
	if err != nil && ctx.Err() == nil {
		b.Error(err)
	}
}

// zoomFrames zooms the stream in each of 30 frames, and gives the milliseconds between them.
const zoomFrames = `(async () => {
	const gaps = [], frame = () => new Promise(requestAnimationFrame);
	for (let i = 0, last = await frame(); i < 30; i++) {
		document.querySelector(i % 2 ? "[aria-label=Closer]" : "[aria-label=Farther]").click();
		const now = await frame();
		gaps.push(now - last);
		last = now;
	}
	return gaps;
})()`

// BenchmarkPageViews times the question of each view: while the driver holds a million results,
// and while it submits a million calls at a time.
func BenchmarkPageViews(b *testing.B) {
	ctx, page := busyCluster(b)
	task := func() string {
		ref := numberTask.Options(raygo.Priority(1)).Remote(ctx, 1)
		if _, err := raygo.Get(ctx, ref); err != nil {
			b.Fatal(err)
		}
		return ref.ID()[:40] // the ID of a result begins with that of its task
	}
	views := func(b *testing.B) {
		for _, view := range []string{
			"status", "functions", "stream?width=1500", "tasks", "tasks?filter=state=FAILED", "task/", "jobs", "nodes",
			"holds", "memory?limit=50", "series",
		} {
			b.Run(view, func(b *testing.B) {
				var took []float64
				for b.Loop() {
					url := page + "api/" + view
					if view == "task/" {
						url += task()
					}
					time.Sleep(100 * time.Millisecond) // so that the questions meet all phases of the job
					began := time.Now()
					read(ctx, b, url)
					took = append(took, time.Since(began).Seconds()*1000)
				}
				spread(b, took, "ms")
			})
		}
	}
	held := submitCalls(ctx, million)
	if _, err := raygo.GetAll(ctx, held); err != nil {
		b.Fatal(err)
	}
	b.Run("ended", views)
	b.Run("frames", func(b *testing.B) {
		p := browsertest.Open(b, page+"#/stream")
		p.Wait(`document.querySelector("table.sums")`)
		var gaps []float64
		for b.Loop() {
			gaps = append(gaps, browsertest.Value[[]float64](p, zoomFrames)...)
		}
		spread(b, gaps, "ms")
	})
	runtime.KeepAlive(held)

	working, stop := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer stop()
	wg.Go(func() {
		for working.Err() == nil {
			runtime.GC() // releases the last million
			runCalls(working, b, million)
		}
	})
	b.Run("running", views)
}

// BenchmarkPagesOpen is the rate of calls with three pages open over that with none, in turns.
// It asks what pages ask, at their highest pace. Browsers are left out: they are not the cluster's.
func BenchmarkPagesOpen(b *testing.B) {
	ctx, page := busyCluster(b)
	const stream = "api/stream?width=1500"
	rate := func(pages int) float64 {
		read(ctx, b, page+stream) // an open page has seen what ran before
		open, shut := context.WithTimeout(ctx, 2*time.Second)
		var wg sync.WaitGroup
		defer wg.Wait()
		defer shut()
		for range pages {
			wg.Go(func() { read(open, b, page+"api/live") })
			wg.Go(func() {
				for next := time.After(time.Second / 2); ; {
					select {
					case <-open.Done():
						return
					case <-next:
						next = time.After(time.Second)
						read(open, b, page+stream)
					}
				}
			})
		}
		calls, began := 0, time.Now()
		for ; open.Err() == nil; calls += 5000 {
			runCalls(ctx, b, 5000)
		}
		return float64(calls) / time.Since(began).Seconds()
	}
	var ratios []float64
	for b.Loop() {
		before, with, again, after := rate(0), rate(3), rate(3), rate(0)
		ratios = append(ratios, (with+again)/(before+after))
	}
	if ctx.Err() != nil {
		b.Fatal(context.Cause(ctx))
	}
	spread(b, ratios, "ratio")
}
