//go:build slow

package swarm

import (
	"bytes"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/raygo/raygo/objects"
)

// Programs travel by CID, whatever their size.
func TestProgramsTravelByCID(t *testing.T) {
	w := newWorld(t)
	a, b := w.join("a", nil, 64<<20), w.join("b", nil, 64<<20)
	for n, size := range sizes {
		data := content(uint32(n), size)
		name := objects.SumBytes(data)
		if err := os.WriteFile(filepath.Join(a.cfg.Programs, name.String()), data, 0o500); err != nil {
			t.Fatal(err)
		}
		res, err := b.Fetch(testContext(t), Want{CID: name, Holders: from("a")})
		if err != nil {
			t.Fatalf("program of %d bytes: %v", size, err)
		}
		got, err := os.ReadFile(filepath.Join(b.cfg.Programs, name.String()))
		if err != nil || !objects.SumBytes(got).Equals(name) {
			t.Errorf("program of %d bytes: other bytes, %v", size, err)
		}
		if st, err := os.Stat(filepath.Join(b.cfg.Programs, name.String())); err != nil || st.Mode().Perm() != 0o555 {
			t.Errorf("program of %d bytes: %v, %v", size, st, err)
		}
		if res.Size != uint64(size) || !res.CID.Equals(name) {
			t.Errorf("got %+v", res)
		}
		if again, err := b.Fetch(testContext(t), Want{CID: name}); err != nil || !again.Present {
			t.Errorf("again: %+v, %v", again, err)
		}
	}
	left, err := filepath.Glob(filepath.Join(b.cfg.Programs, ".fetch-*"))
	if err != nil || len(left) > 0 {
		t.Errorf("left over: %v, %v", left, err)
	}
}

// Hashing a program takes longer than sending it, and a job's first tasks wait for both.
func TestAProgramIsHashedOnceAtMost(t *testing.T) {
	w := newWorld(t)
	a := w.join("a", nil, 64<<20)
	write := func(data []byte) objects.Manifest {
		m, err := objects.ManifestOf(bytes.NewReader(data), int64(len(data)))
		if err == nil {
			err = os.WriteFile(filepath.Join(a.cfg.Programs, m.CID().String()), data, 0o500)
		}
		if err != nil {
			t.Fatal(err)
		}
		return m
	}
	fetch := func(to *member, m objects.Manifest, holder string) {
		if _, err := to.Fetch(testContext(t), Want{CID: m.CID(), Holders: from(holder)}); err != nil {
			t.Error(err)
		}
	}
	var others []*member
	for _, name := range []string{"b", "c", "d", "e"} {
		others = append(others, w.join(name, nil, 64<<20))
	}
	found := write(content(1, 16<<20))
	var wg sync.WaitGroup
	for _, o := range others {
		wg.Go(func() { fetch(o, found, "a") })
	}
	wg.Wait()
	if n := a.Stats().Totals.FilesHashed; n != 1 {
		t.Errorf("asked by four at once, the holder hashed %d times", n)
	}
	fetch(w.join("late", nil, 64<<20), found, "b")
	if n := others[0].Stats().Totals.FilesHashed; n != 0 {
		t.Errorf("a peer hashed what it had fetched, %d times", n)
	}
	before := a.Stats().Totals.FilesHashed
	told := write(content(2, someBlocks))
	a.HasProgram(told)
	fetch(others[0], told, "a")
	if a.Stats().Totals.FilesHashed != before {
		t.Error("the holder hashed a program whose manifest it was told")
	}
}
