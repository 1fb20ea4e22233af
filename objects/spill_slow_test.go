//go:build slow

package objects

import (
	"bytes"
	"testing"
)

// behaviour 149: 800 MB put in a 75 MB store, at a tenth of that; everything is
// read back with the right hash, from disk and by pinning.
func TestManyTimesTheStore(t *testing.T) {
	s := runStore(t, Config{Limit: 7500 * kib, SpillDir: t.TempDir(), FuseBytes: 4 * mib})
	openJob(t, s, 1)
	const n, size = 80, 1000 * kib
	for i := range uint32(n) {
		put(t, s, object(1, i), content(i, size))
	}
	for i := range uint32(n) {
		want := content(i, size)
		if !bytes.Equal(readAll(t, s, object(1, i)), want) {
			t.Fatalf("object %d reads otherwise than it was put", i)
		}
		checkArena(t, s, 1, pinOne(t, s, object(1, i))[0], want)
		if c, err := s.CID(t.Context(), object(1, i)); err != nil || c != SumBytes(want) {
			t.Fatalf("CID of object %d: %s, %v", i, c, err)
		}
		s.Unpin(object(1, i))
	}
	if u := s.Usage(); u.SpilledEver < (n-8)*size || u.SpilledEver > n*size || u.Used > u.Limit {
		t.Errorf("usage %+v", u)
	}
	checkBooks(t, s)
}
