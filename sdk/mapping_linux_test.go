package raygo

import (
	"bytes"
	"os"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
)

// Linux allows a process 65,530 mappings, and the runtime ends it when it gets no more.
func TestViewsThatHaveEndedUseUpNoMappings(t *testing.T) {
	const arenaSize, views = 8 << 20, 2000
	file, err := platform.SharedFile("arena", arenaSize)
	if err != nil {
		t.Fatal(err)
	}
	a := newArena(file, nil, arenaSize)
	defer a.close(os.ErrClosed)
	if err := a.write(1<<20, []byte{7}); err != nil {
		t.Fatal(err)
	}
	count := func() int {
		table, err := os.ReadFile("/proc/self/maps")
		if err != nil {
			t.Fatal(err)
		}
		return bytes.Count(table, []byte("\n"))
	}
	before := count()
	for i := range uint64(views) {
		m := a.mapValue(model.ObjectID{}, &stored{offset: 1 << 20, size: 3<<20 + i%2<<20}, copyOnWrite)
		if m == nil || m.bytes[0] != 7 {
			t.Fatalf("view %d is missing or wrong", i)
		}
		m.revoke()
	}
	if more := count() - before; more > views/10 {
		t.Errorf("%d views have left %d mappings", views, more)
	}
}
