//go:build slow

package raygo

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	_ "time/tzdata"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/testmode"
)

// behaviour 2
func TestGeneratedTypesArriveWhole(t *testing.T) {
	forms := map[string]int{}
	for seed := range uint64(testmode.Size(3_000, 100_000)) {
		d := draw{rand.New(rand.NewPCG(seed, 0)), seed%2 == 0}
		want := d.value(d.typ(4))
		for _, who := range []readers{thisBuild, anyBuild} {
			got := reflect.New(want.Type())
			f, b, err := encodeFor(who, want)
			if err == nil {
				err = codecFor(want.Type()).decode(got.UnsafePointer(), f, bytes.Clone(b), true)
			}
			if err != nil {
				t.Fatalf("seed %d, readers %d: %v", seed, who, err)
			}
			if diff := difference(want.Interface(), got.Elem().Interface()); diff != "" {
				t.Fatalf("seed %d, readers %d: a %s has changed:\n%s", seed, who, want.Type(), diff)
			}
			if _, again, _ := encodeFor(who, got.Elem()); !bytes.Equal(again, b) {
				t.Fatalf("seed %d, readers %d: equal values are %x and %x", seed, who, b, again)
			}
			inCBOR, inGo := ipc.SplitPair(f, b)
			forms[fmt.Sprint(f, inGo != nil)]++
			if inGo != nil && !bytes.Equal(inCBOR, must(sortedMode.Marshal(want.Addr().Interface()))) {
				t.Fatalf("seed %d: an older reader gets other CBOR than it used to", seed)
			}
		}
	}
	if len(forms) != 4 {
		t.Errorf("want raw memory, CBOR, pairs and Go's encoding, have %v", forms)
	}
}
