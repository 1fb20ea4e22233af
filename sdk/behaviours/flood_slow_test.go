//go:build slow

package behaviours

import (
	"path/filepath"
	"testing"

	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// Small values that a job has too many of go to the object store, and from there to
// disk: arguments that wait, and results that nobody has released.
func TestManySmallValuesGoToDisk(t *testing.T) {
	p, dir := spillPeer(t, node.Config{CPUs: 2, Memory: 1 << 30})
	ctx := p.Driver()
	const n, size = 1600, 60 << 10 // more than what a peer keeps in its own memory
	var made []raygo.Ref[[]byte]
	for i := range n {
		made = append(made, makeBlob.Remote(ctx, i, size))
	}
	for i, r := range made {
		b, err := raygo.Get(ctx, r)
		if err != nil || len(b) != size || b[7] != blobOf(i, 8)[7] {
			t.Fatalf("value %d: %d bytes, %v", i, len(b), err)
		}
	}
	if u := p.Account().Store; u.SpilledEver == 0 {
		t.Errorf("nothing went to disk: %+v", u)
	}
	raygo.Release(asAny(made)...)

	was := p.Account().Store.SpilledEver
	b := make([]byte, size)
	gate := filepath.Join(dir, "open")
	late := onceThere.Remote(ctx, gate)
	var sums []raygo.Ref[int]
	for i := range n {
		b[0], b[1] = byte(i), byte(i>>8) // Equal arguments would be stored once.
		sums = append(sums, bothLengths.RemoteArgs(ctx, late, raygo.Val(b)))
	}
	if u := p.Account().Store; u.SpilledEver == was {
		t.Errorf("no arguments went to disk: %+v", u)
	}
	touch(t, gate)
	for i, r := range sums {
		if k, err := raygo.Get(ctx, r); err != nil || k != size {
			t.Fatalf("call %d: %d, %v", i, k, err)
		}
	}
}
