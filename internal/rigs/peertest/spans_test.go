//go:build slow

package peertest_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/otelraygo"
)

var (
	spanHere    = raygo.Func0(currentSpan, raygo.Name("child"))
	spanParent  = raygo.Func1(spansBelow, raygo.Name("parent"))
	secondTry   = raygo.Func1(failOnce, raygo.Name("second"), raygo.RetryExceptions(true))
	spanUnasked = spanHere.Options(raygo.Name("silent"), raygo.EnableTaskEvents(false))
	spanActor   = raygo.Actor0(newTraced, raygo.Name("new"))
	spanMethod  = raygo.Method0((*traced).Span, raygo.Name("method"))
)

type traced struct{}

func newTraced(context.Context) (*traced, error) { return &traced{}, nil }

func (*traced) Span(ctx context.Context) (string, error) { return currentSpan(ctx) }

// currentSpan is the span that a task's context carries.
func currentSpan(ctx context.Context) (string, error) {
	sc := trace.SpanContextFromContext(ctx)
	return sc.TraceID().String() + " " + sc.SpanID().String(), nil
}

// spansBelow calls two tasks on another peer, one of which leaves no span, and gives theirs.
func spansBelow(ctx context.Context, peer string) ([]string, error) {
	defer raygo.Span(ctx, "part")()
	refs := []raygo.Ref[string]{spanHere.Options(on(peer)).Remote(ctx), spanUnasked.Options(on(peer)).Remote(ctx)}
	return raygo.GetAll(ctx, refs)
}

func failOnce(_ context.Context, dir string) (int, error) {
	if err := os.Mkdir(filepath.Join(dir, "tried"), 0o700); err == nil {
		return 0, errors.New("not this time")
	}
	return 1, nil
}

// A task is a child of the span with which it was called, what it calls are children of it,
// wherever they run, and what it begins itself fits in.
func TestSpansOfTasks(t *testing.T) {
	c := newCollector(t)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", c.URL)
	t.Setenv("OTEL_SERVICE_NAME", "tested")
	peers := peertest.Cluster(t, 2)
	ids := peers.IDs()
	mine := trace.NewSpanContext(trace.SpanContextConfig{
		TraceID: trace.TraceID{1, 2, 3}, SpanID: trace.SpanID{4, 5}, TraceFlags: trace.FlagsSampled,
	})
	ctx := trace.ContextWithSpanContext(peers.Peer(0).Driver(otelraygo.Spans()), mine)
	below, err := raygo.Get(ctx, spanParent.Options(on(ids[0])).Remote(ctx, ids[1]))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.Get(ctx, secondTry.Remote(ctx, t.TempDir())); err != nil {
		t.Fatal(err)
	}
	actor := spanActor.Options(on(ids[1])).Remote(ctx)
	inMethod, err := raygo.Get(ctx, spanMethod.Remote(ctx, actor))
	if err != nil {
		t.Fatal(err)
	}
	var got map[string]gotSpan
	for end := time.Now().Add(time.Minute); len(got) < 7 && time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
		got = c.all(t, mine.TraceID().String())
	}
	parent, child, first, second, part := got["parent0"], got["child0"], got["second0"], got["second1"], got["part"]
	if len(got) != 7 || parent.parent != mine.SpanID().String() || first.parent != parent.parent ||
		second.parent != parent.parent || child.parent != parent.id || part.parent != parent.id {
		t.Fatalf("the spans are %+v", got)
	}
	if want := child.trace + " " + child.id; below[0] != want {
		t.Errorf("the child's context carries span %s, it is %s", below[0], want)
	}
	if want := parent.trace + " " + parent.id; below[1] != want {
		t.Errorf("the context of a task without a span carries %s, its caller is %s", below[1], want)
	}
	for _, s := range []gotSpan{got["new0"], got["method0"]} {
		if s.parent != parent.parent || s.about["raygo.actor"] != actor.ID() {
			t.Errorf("a span of actor %s is %+v", actor.ID(), s)
		}
	}
	if want := parent.trace + " " + got["method0"].id; inMethod != want {
		t.Errorf("a method's context carries span %s, it is %s", inMethod, want)
	}
	if second.link != first.id || first.link != "" || !strings.Contains(first.err, "not this time") ||
		second.err != "" || first.about["error.type"] != "TASK_ERROR" {
		t.Errorf("the attempts are %+v and %+v", first, second)
	}
	if child.about["raygo.peer"] != ids[1] || child.sender["service.instance.id"] != ids[1] ||
		parent.about["raygo.peer"] != ids[0] {
		t.Errorf("they ran at %q and %q", child.about["raygo.peer"], parent.about["raygo.peer"])
	}
	if child.about["process.pid"] == "" || child.about["raygo.job"] == "" || child.about["raygo.task"] == "" ||
		child.sender["service.name"] != "tested" {
		t.Errorf("the child is described by %v, its sender by %v", child.about, child.sender)
	}
	if parent.start == 0 || parent.end < parent.start || child.start < parent.start {
		t.Errorf("times: the parent's %d to %d, the child's from %d", parent.start, parent.end, child.start)
	}
}

// Without a span of the program's each call begins a trace, which its tasks go on with.
func TestTracesWithoutAProgramsSpans(t *testing.T) {
	c := newCollector(t)
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", c.URL)
	peers := peertest.Cluster(t, 1)
	ctx := peers.Peer(0).Driver()
	below, err := raygo.Get(ctx, spanParent.Remote(ctx, peers.IDs()[0]))
	if err != nil {
		t.Fatal(err)
	}
	trace, _, _ := strings.Cut(below[0], " ")
	peers.Peer(0).Drain() // what waits is sent before it ends
	got := c.all(t, trace)
	if len(got) != 3 || got["parent0"].parent != "" || got["child0"].parent != got["parent0"].id {
		t.Errorf("the spans are %+v", got)
	}
}
