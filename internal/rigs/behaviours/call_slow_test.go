//go:build slow

package behaviours

import (
	"bytes"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// behaviour 17
func TestManySmallArgumentsOfOneTask(t *testing.T) {
	ctx := peertest.Run(t, node.Config{})
	const count, size = 150, 90_000 // each below the inline limit, 13.5 MB together
	var refs []raygo.Ref[[]byte]
	var values [][]byte
	for i := range count {
		b := bytes.Repeat([]byte{byte(i)}, size)
		values = append(values, b)
		r, err := raygo.Put(ctx, b)
		if err != nil {
			t.Fatal(err)
		}
		refs = append(refs, r)
	}
	if n, err := raygo.Get(ctx, lengths.RemoteArgs(ctx, raygo.All(refs))); n != count*size || err != nil {
		t.Errorf("gathered: %d bytes, %v", n, err)
	}
	if n, err := raygo.Get(ctx, lengths.Remote(ctx, values)); n != count*size || err != nil {
		t.Errorf("by value: %d bytes, %v", n, err)
	}
}
