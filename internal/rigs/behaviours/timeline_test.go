package behaviours

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// drawn is the stream of a peer by function and kind.
func drawn(t *testing.T, p asked, q ipc.Query) (s ipc.Stream, bars map[string][]ipc.Bar) {
	t.Helper()
	q.Op = ipc.QueryStream
	if err := p.Asked(&q, &s); err != nil {
		t.Fatal(err)
	}
	bars = map[string][]ipc.Bar{}
	for _, l := range s.Lanes {
		for _, b := range l.Bars {
			name := b.Kind
			if b.Function >= 0 {
				f := s.Functions[b.Function]
				name += " " + f[strings.LastIndex(f, ".")+1:]
			}
			bars[name] = append(bars[name], b)
		}
	}
	return s, bars
}

func TestStreamOfWorkers(t *testing.T) {
	p := peertest.Start(t, node.Config{})
	ctx, began := p.Driver(), time.Now()
	const long = 300 * time.Millisecond
	if _, err := raygo.Get(ctx, sleep.Remote(ctx, long)); err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.Get(ctx, spanned.Remote(ctx, "")); err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.Get(ctx, fail.Remote(ctx, "no")); err == nil {
		t.Fatal("it did not fail")
	}
	dir := t.TempDir()
	waits := waitsIn.Remote(ctx, dir, "get")
	eventually(t, "it waits", func() bool { return states(t, p, "waitsInFn")["RUNNING_IN_GET"] == 1 })
	eventually(t, "its child runs", func() bool { return fileExists(filepath.Join(dir, "began")) })
	s, bars := drawn(t, p, ipc.Query{From: began, Width: 10_000})
	if !s.From.Equal(began) || s.Missing != 0 || s.Total != len(s.Lanes) {
		t.Errorf("it is %+v", s)
	}
	for _, name := range []string{
		"ran sleepFn", "ran spannedFn", "ran squareFn", "failed failFn", "running waitsInFn", "running deafFn",
		"span inner work",
	} {
		if len(bars[name]) != 1 {
			t.Errorf("%d bars are %s; there are %v", len(bars[name]), name, bars)
		}
	}
	if t.Failed() {
		return
	}
	if b := bars["ran sleepFn"][0]; time.Duration(b.End-b.Start)*time.Microsecond < long || b.TaskID == "" {
		t.Errorf("a task of %s is drawn as %+v", long, b)
	}
	outer, inner := bars["ran spannedFn"][0], bars["span inner work"][0]
	if inner.Start < outer.Start-1000 || inner.End > outer.End+1000 {
		t.Errorf("the span %+v is not inside its task %+v", inner, outer)
	}
	if b := bars["waited"]; len(b) == 0 || b[len(b)-1].TaskID == "" {
		t.Errorf("the waits are %+v", b)
	}
	if _, before := drawn(t, p, ipc.Query{From: s.From.Add(-time.Hour), To: s.From}); len(before) != 0 {
		t.Errorf("there was something before it began: %v", before)
	}
	if late, _ := drawn(t, p, ipc.Query{From: time.Now()}); !late.First.Equal(s.First) || late.First.Before(began) {
		t.Errorf("the oldest that is known is of %s, and of %s to who asks for what came later", s.First, late.First)
	}
	if err := os.WriteFile(filepath.Join(dir, "go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.Get(ctx, waits); err != nil {
		t.Fatal(err)
	}
}
