package behaviours

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// asked is who answers questions: a peer in this process, or one in its own.
type asked interface {
	Asked(q *ipc.Query, body any) error
}

// functionRow is what a peer tells of a function of this package.
func functionRow(t *testing.T, p asked, function string) (row ipc.FunctionRow) {
	t.Helper()
	var f ipc.Functions
	if err := p.Asked(&ipc.Query{Op: ipc.QueryFunctions}, &f); err != nil {
		t.Fatal(err)
	}
	for _, r := range f.Rows {
		if strings.HasSuffix(r.FuncName, "."+function) {
			row = r
		}
	}
	return row
}

// behaviour 211
func TestFunctionsAreCounted(t *testing.T) {
	peertest.NeedsDriver(t, "it counts all tasks or workers of its job")
	p := peertest.Start(t, node.Config{MaxEvents: 10}) // counts go on when rows are forgotten
	ctx := p.Driver()
	var refs []raygo.Ref[int]
	for i := range 100 {
		refs = append(refs, square.Remote(ctx, i))
	}
	if _, err := raygo.GetAll(ctx, refs); err != nil {
		t.Fatal(err)
	}
	for i := range 30 {
		if _, err := raygo.Get(ctx, fail.Remote(ctx, fmt.Sprintf("row %d of 10.0.0.%d", i, i))); err == nil {
			t.Fatal("it did not fail")
		}
	}
	dir := t.TempDir()
	gate := deaf.Remote(ctx, dir)
	waits := square.RemoteArgs(ctx, gate)
	want := map[string]int{"FINISHED": 100, "PENDING_ARGS_AVAIL": 1}
	eventually(t, "the summary has all, forgotten or not", func() bool {
		return maps.Equal(states(t, p, "squareFn"), want)
	})
	r := functionRow(t, p, "squareFn")
	if !maps.Equal(r.States, want) || r.Run.Count != 100 || r.Wait.Count != 100 || r.Run.P99 <= 0 || r.Rate <= 0 {
		t.Errorf("they are %+v, want states %v", r, want)
	}
	var rows ipc.Rows[ipc.TaskRow]
	p.Ask(t, &ipc.Query{Op: ipc.QueryTasks}, &rows)
	if rows.Total != 10+2 || rows.Forgotten != 130-10 {
		t.Errorf("%d rows, %d forgotten", rows.Total, rows.Forgotten)
	}
	r = functionRow(t, p, "failFn")
	if len(r.Failures) != 1 || r.Failures[0].Count != 30 ||
		!strings.Contains(r.Failures[0].Message, "row 0 of 10.0.0.0") || r.States["FAILED"] != 30 {
		t.Errorf("what failed is %+v", r)
	}
	if err := os.WriteFile(filepath.Join(dir, "go"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.Get(ctx, waits); err != nil {
		t.Fatal(err)
	}
}
