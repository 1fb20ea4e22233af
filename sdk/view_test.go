package raygo_test

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"

	raygo "github.com/raygo/raygo/sdk"
)

var (
	writeToView = raygo.Func1(writeToViewFn)
	keepSlice   = raygo.Func1(keepSliceFn)
	changeTwo   = raygo.Func1(changeTwoFn)
	sortInts    = raygo.Func1(sortFn[int])
	sortWords   = raygo.Func1(sortFn[string])
)

func writeToViewFn(_ context.Context, b raygo.View[byte]) (int, error) { b[0] = 1; return 1, nil }
func sortFn[T int | string](_ context.Context, s []T) ([]T, error)     { slices.Sort(s); return s, nil }

var keptSlices = map[int][]byte{}

// keepSliceFn keeps the first slice of each size, and adds 1 to its first byte. Later calls return that byte.
func keepSliceFn(_ context.Context, b []byte) (byte, error) {
	if kept := keptSlices[len(b)]; kept != nil {
		return kept[0], nil
	}
	b[0]++
	keptSlices[len(b)] = b
	return 0, nil
}

func changeTwoFn(ctx context.Context, ref raygo.Ref[[]byte]) ([]byte, error) {
	both, err := raygo.GetAll(ctx, []raygo.Ref[[]byte]{ref, ref})
	if err != nil {
		return nil, err
	}
	raygo.Release(ref)
	both[0][0]++
	return []byte{both[0][0], both[1][0]}, nil
}

// behaviour 36
func TestASliceMayBeChangedAndKept(t *testing.T) {
	c := soon(t)
	for _, size := range []int{1 << 20, 64 << 20} {
		ref, err := raygo.Put(c, bytes.Repeat([]byte{7}, size))
		var kept byte
		for kept == 0 && err == nil { // until a worker gets its second task
			kept, err = raygo.Get(c, keepSlice.RemoteArgs(c, ref))
		}
		if size == 1<<20 && kept != 8 || size == 64<<20 && (err == nil || !strings.Contains(err.Error(), "Clone")) {
			t.Errorf("%d bytes that were kept: %d, %v", size, kept, err)
		}
		if got, err := raygo.Get(c, changeTwo.Remote(c, ref)); !bytes.Equal(got, []byte{8, 7}) {
			t.Errorf("%d bytes that a task got twice: %v, %v", size, got, err)
		}
		mine, err := raygo.Get(c, ref)
		raygo.Release(ref)
		if err != nil || mine[0] != 7 {
			t.Fatalf("the stored %d bytes have changed: %v", size, err)
		}
		mine[0]++
	}
}

func TestInstancesOfAGenericFunction(t *testing.T) {
	c := soon(t)
	if got, err := raygo.Get(c, sortInts.Remote(c, []int{2, 1})); !slices.Equal(got, []int{1, 2}) {
		t.Error(got, err)
	}
	if got, err := raygo.Get(c, sortWords.Remote(c, []string{"b", "a"})); !slices.Equal(got, []string{"a", "b"}) {
		t.Error(got, err)
	}
}

func TestLocalCopiesValuesAsAClusterDoes(t *testing.T) {
	mine := []int{2, 1}
	if got, err := sortInts.Local(t.Context(), mine); err != nil || got[0] != 1 || mine[0] != 2 {
		t.Error(mine, got, err)
	}
	if _, err := echoAny.Local(t.Context(), make(chan int)); err == nil {
		t.Error("a channel was passed")
	}
	ref, _ := raygo.Put(ctx, []byte{1})
	if got, err := echoAny.Local(t.Context(), ref); got != ref {
		t.Error(got, err)
	}
}
