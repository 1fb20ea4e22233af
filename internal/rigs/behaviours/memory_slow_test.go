//go:build slow

package behaviours

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviour 165, behaviour 168, behaviour 170
func TestMemoryPressureTakesTheNewest(t *testing.T) {
	p, m := underPressure(t)
	ctx := p.Driver()
	dir := t.TempDir()
	older := hog.Options(raygo.MaxRetries(1)).Remote(ctx, dir, "older")
	eventually(t, "the older begins", func() bool { return fileExists(filepath.Join(dir, "older-0")) })
	newer := hog.Options(raygo.MaxRetries(1)).Remote(ctx, dir, "newer")
	eventually(t, "the newer begins", func() bool { return fileExists(filepath.Join(dir, "newer-0")) })
	// More kills than MaxRetries: they have a budget of their own.
	for _, next := range []string{"newer-1", "newer-2", "newer-3"} {
		m.spike(t, p)
		eventually(t, next, func() bool { return fileExists(filepath.Join(dir, next)) })
	}
	if err := os.WriteFile(filepath.Join(dir, "end"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	a, err := raygo.Get(ctx, older)
	if err != nil || a != 0 {
		t.Fatalf("the older: attempt %d, %v", a, err)
	}
	if b, err := raygo.Get(ctx, newer); err != nil || b < 3 {
		t.Fatalf("the newer: attempt %d, %v", b, err)
	}
	var rows ipc.Rows[ipc.TaskRow]
	p.Ask(t, &ipc.Query{Op: ipc.QueryTasks, Filters: []string{"error_type=OUT_OF_MEMORY"}}, &rows)
	if rows.Total != oomKills(t, p) {
		t.Fatalf("%d attempts say that they were killed, %d were", rows.Total, oomKills(t, p))
	}
}

// behaviour 165
func TestMemoryPressureTakesTheHog(t *testing.T) {
	p, m := underPressure(t)
	ctx := p.Driver()
	dir := t.TempDir()
	begin := func(f *raygo.Task3[string, string, int, int], name string, mib int) raygo.Ref[int] {
		r := f.Remote(ctx, dir, name, mib)
		eventually(t, name+" begins", func() bool { return fileExists(filepath.Join(dir, name+"-0")) })
		return r
	}
	asked := begin(holding.Options(raygo.Memory(400<<20)), "asked", 300)
	taken := begin(holding.Options(raygo.MaxRetries(0)), "taken", 200)
	small := begin(holding, "small", 1)
	m.spike(t, p)
	if _, err := raygo.Get(ctx, taken); !errors.Is(err, raygo.ErrOutOfMemory) ||
		!strings.Contains(err.Error(), "holdingFn") {
		t.Fatalf("who took most beyond what it asked for: %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, "end"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := raygo.GetAll(ctx, []raygo.Ref[int]{asked, small}); err != nil {
		t.Fatal(err)
	}
	if fileExists(filepath.Join(dir, "asked-1")) || fileExists(filepath.Join(dir, "small-1")) {
		t.Fatal("another task was ended as well")
	}
}
