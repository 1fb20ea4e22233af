package raygo

import (
	"reflect"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
)

type stockItem struct {
	Name  string
	Count int
}

// Another build's class is resolved by this one.
func TestBuildsMayDifferOnlyInFields(t *testing.T) {
	type added struct {
		Name, Note string
		Count      int
	}
	here := []reflect.Type{reflect.TypeFor[[]stockItem](), reflect.TypeFor[[]float64]()}
	f := &function{name: "other.build", sig: signatureOf("func", here...), outline: outlineOf("func", here...)}
	f.enter()
	t.Cleanup(func() {
		registry.Lock()
		defer registry.Unlock()
		delete(registry.byName, f.name)
	})
	for _, there := range []struct {
		result, param any
		fits          bool
	}{{[]added{}, []float64{}, true}, {[]added{}, []int64{}, false}, {added{}, []float64{}, false}} {
		types := []reflect.Type{reflect.TypeOf(there.result), reflect.TypeOf(there.param)}
		code := append([]byte{byte(anyBuild)}, outlineOf("func", types...)...)
		k := resolveClass(ipc.Class{Function: f.name, Signature: signatureOf("func", types...), Code: code})
		if (k.err == nil) != there.fits {
			t.Errorf("%v: %v", types, k.err)
		}
	}
}

func TestAnIncompatibleFieldIsNamed(t *testing.T) {
	type changed struct{ Count string }
	f, b, _ := encodeFor(anyBuild, reflect.ValueOf(&changed{"many"}).Elem())
	if _, err := decodeAs[stockItem](b, byte(f)); err == nil || !strings.Contains(err.Error(), "Count") {
		t.Errorf("a string as an int: %v", err)
	}
}
