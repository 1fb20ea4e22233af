package behaviours

import (
	"context"
	"maps"
	"testing"

	raygo "github.com/raygo/raygo/sdk"
)

var threeChildren = raygo.Func1(threeChildrenFn)

// threeChildrenFn waits for three children.
func threeChildrenFn(ctx context.Context, x int) (int, error) {
	var refs []raygo.Ref[int]
	for i := range 3 {
		refs = append(refs, square.Remote(ctx, x+i))
	}
	got, err := raygo.GetAll(ctx, refs)
	if err != nil {
		return 0, err
	}
	return got[0] + got[1] + got[2], nil
}

// allBack waits until every resource of the peer is free again, exactly.
func allBack(t *testing.T, ctx context.Context) {
	t.Helper()
	total, err := raygo.ClusterResources(ctx)
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "every resource is back", func() bool {
		free, err := raygo.AvailableResources(ctx)
		if err != nil {
			t.Fatal(err)
		}
		return maps.Equal(total, free)
	})
}
