//go:build slow

package behaviours

import (
	"bytes"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviours 149, 151, 152 and 153
func TestTenTimesTheStore(t *testing.T) {
	peertest.NeedsOneStore(t)
	p, dir := spillPeer(t, node.Config{})
	ctx := p.Driver()
	const n, size = 160, 512 << 10
	refs := putBlobs(t, ctx, n, size)
	u := p.Account().Store
	if u.Used > u.Limit || u.SpilledEver < (n*size-smallStore)/2 {
		t.Fatalf("%+v", u)
	}
	if files := entries(t, dir); len(files) == 0 || len(files) > 10 {
		t.Fatalf("%d spill files for %d objects", len(files), n)
	}
	for i, r := range refs {
		b, err := raygo.Get(ctx, raygo.AsView(r))
		if err != nil || !bytes.Equal(b, blobOf(i, size)) {
			t.Fatalf("object %d: %d bytes, %v", i, len(b), err)
		}
	}
	// Tasks get them too, though the driver's views keep a quarter of the store.
	var ok []raygo.Ref[bool]
	for i, r := range refs {
		ok = append(ok, isBlob.RemoteArgs(ctx, r, raygo.Val(i)))
	}
	all, err := raygo.GetAll(ctx, ok)
	if err != nil {
		t.Fatal(err)
	}
	for i, same := range all {
		if !same {
			t.Fatalf("a task got other bytes for object %d", i)
		}
	}
	for _, r := range refs {
		raygo.Release(r)
	}
	eventually(t, "the spill files go with their objects", func() bool {
		u := p.Account().Store
		return u.Objects == 0 && u.Pinned == 0 && len(entries(t, dir)) == 0
	})
}

// behaviours 157, 158 and 149
func TestSpillAndRestoreAtOnce(t *testing.T) {
	p, _ := spillPeer(t, node.Config{})
	ctx := p.Driver()
	var drivers sync.WaitGroup
	for d := range 3 {
		drivers.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(d), 1))
			const size = 700 << 10
			refs := map[int]raygo.Ref[[]byte]{}
			for i := range 60 {
				seed := d*1000 + i
				if i%3 == 0 {
					refs[seed] = makeBlob.Remote(ctx, seed, size)
				} else {
					r, err := raygo.Put(ctx, blobOf(seed, size))
					if err != nil {
						t.Errorf("put: %v", err)
						return
					}
					refs[seed] = r
				}
				old := d*1000 + rng.IntN(i+1)
				ok, err := raygo.Get(ctx, isBlob.RemoteArgs(ctx, refs[old], raygo.Val(old)))
				if err != nil || !ok {
					t.Errorf("object %d: %v, %v", old, ok, err)
					return
				}
			}
		})
	}
	drivers.Wait()
}

// A store full of what nobody needs any more is not full: the collectors of the
// programs are nudged while a put waits. behaviour 146
func TestGarbageMakesRoom(t *testing.T) {
	peertest.NeedsDriver(t, "the collector releases no refs of a worker inside the test's process")
	ctx := peertest.Run(t, node.Config{ObjectStoreMemory: smallStore, SpillDir: "off", PutWait: 20 * time.Second})
	b := make([]byte, 1<<20)
	for i := range 3 * smallStore >> 20 {
		if _, err := raygo.Put(ctx, b); err != nil {
			t.Fatalf("put %d: %v", i, err)
		}
	}
	goesOn(t, ctx)
}
