package objects

import (
	"bytes"
	"testing"
)

// Copies are written through the mapping where pages are warm, and by system
// calls where they are not: both are seen by both.
func TestCopiesIntoWarmAndColdPages(t *testing.T) {
	s := runStore(t, Config{Limit: 16 << 20, HashWorkers: -1})
	openJob(t, s, 1)
	for n := range uint32(4) {
		id, data := object(1, n), content(n, 2<<20)
		if _, err := s.Alloc(t.Context(), id, uint64(len(data))); err != nil {
			t.Fatal(err)
		}
		if _, err := s.WriteUnsealed(id, data, 0); err != nil {
			t.Fatal(err)
		}
		if err := s.Seal(id); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(readAll(t, s, id), data) {
			t.Errorf("object %d has other bytes", n)
		}
		s.Delete(id) // the next one gets its pages
	}
}
