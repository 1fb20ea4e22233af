package main

import (
	"math/rand/v2"
	"reflect"
	"time"
	_ "time/tzdata"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/internal/govalue"
)

// draw makes sizes, types and values from a seed.
type draw struct{ *rand.Rand }

func oneOf[T any](d draw, choices ...T) T { return choices[d.IntN(len(choices))] }

// spec stands for a value, which any process can make from it. Size is about that of its encoding, in bytes.
type spec struct {
	Seed uint64
	Size int
}

// thresholds are the sizes at which a value takes another path: alignment, pushes, the store, and a call's limit.
var thresholds = []int{0, 4 << 10, ipc.PushLimit, model.InlineLimit, 1 << 20}

// batch draws the values of one step. Those of a wide one are small, but exceed a frame together.
func (d draw) batch(isWide bool) []spec {
	size := func() int { return max(0, oneOf(d, thresholds...)+oneOf(d, -200, -9, -1, 0, 1, 200)) }
	count := oneOf(d, 1, 2, 3, 9)
	if isWide {
		each := oneOf(d, ipc.PushLimit, model.InlineLimit) * 9 / 10
		size, count = func() int { return each }, ipc.MaxFrame/each*9/8
	}
	specs := make([]spec, count)
	for i := range specs {
		specs[i] = spec{d.Uint64(), size()}
	}
	return specs
}

// record has a form in CBOR, though not for all of its values.
type record struct {
	Times  []time.Time
	Counts map[string]int
	Next   *record
	Load   []byte
}

// envelope carries a value of a generated type.
type envelope struct {
	Value any
	Load  []byte
}

func valueOf[T any](s spec) (v T) {
	d := draw{rand.New(rand.NewPCG(s.Seed, 0))}
	load := make([]byte, s.Size)
	_, _ = rand.NewChaCha8([32]byte{byte(s.Seed), byte(s.Seed >> 8), byte(s.Seed >> 16)}).Read(load) // It never fails.
	switch p := any(&v).(type) {
	case *string:
		*p = string(load)
	case *[]float64:
		*p = make([]float64, s.Size/8)
		for i := range *p {
			(*p)[i] = d.NormFloat64()
		}
	case *map[int][]byte:
		*p = map[int][]byte{-1: nil, 0: {}, d.Int(): load}
	case *record:
		d.fill(reflect.ValueOf(p).Elem())
		p.Load = load
	case *envelope:
		*p = envelope{d.value(oneOf(d, valueTypes...)).Interface(), load}
	}
	return v
}

// Every process generates and registers the same types.
var keyTypes, valueTypes = func() (keys, values []reflect.Type) {
	d := draw{rand.New(rand.NewPCG(1, 1))}
	for range 40 {
		keys, values = append(keys, d.keyType(2)), append(values, d.valueType(3))
	}
	for _, t := range append(keys, values...) {
		if err := govalue.Register(t); err != nil {
			panic(err)
		}
	}
	return keys, values
}()

func (d draw) keyType(depth int) reflect.Type {
	switch {
	case depth == 0 || d.IntN(3) == 0:
		return reflect.TypeOf(oneOf[any](d, false, 0, int8(0), uint64(0), 0.0, "", time.Time{}, time.Time{}))
	case d.IntN(3) == 0:
		return reflect.ArrayOf(2, d.keyType(depth-1))
	}
	return structOf(d.keyType(depth-1), d.keyType(depth-1))
}

func (d draw) valueType(depth int) reflect.Type {
	if depth == 0 {
		return d.keyType(1)
	}
	inner := d.valueType(depth - 1)
	return oneOf(d, reflect.PointerTo(inner), reflect.SliceOf(inner), reflect.MapOf(d.keyType(2), inner),
		structOf(inner, d.valueType(depth-1)))
}

func structOf(a, b reflect.Type) reflect.Type {
	return reflect.StructOf([]reflect.StructField{{Name: "A", Type: a}, {Name: "B", Type: b}})
}

var zones = []*time.Location{
	time.UTC, time.Local, raygo.RegisterZone(time.FixedZone("JST", 9*3600)), raygo.RegisterZone(berlin()),
}

func berlin() *time.Location {
	zone, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		panic(err)
	}
	return zone
}

func (d draw) value(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	d.fill(v)
	return v
}

func (d draw) fill(v reflect.Value) {
	switch t, kind := v.Type(), v.Kind(); {
	case d.IntN(5) == 0: // It stays zero.
	case t == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(time.Unix(d.Int64N(1<<32), d.Int64N(1e9)).In(oneOf(d, zones...))))
	case v.CanInt():
		v.SetInt(int64(d.Uint64()) >> d.IntN(64))
	case v.CanUint():
		v.SetUint(d.Uint64() >> d.IntN(64))
	case v.CanFloat():
		v.SetFloat(d.NormFloat64())
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.String:
		v.SetString(oneOf(d, "a", "größer", "\xff\x00"))
	case kind == reflect.Pointer:
		v.Set(d.value(t.Elem()).Addr())
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range d.IntN(4) {
			v.SetMapIndex(d.value(t.Key()), d.value(t.Elem()))
		}
	case kind == reflect.Struct:
		for i := range t.NumField() {
			d.fill(v.Field(i))
		}
	default:
		if kind == reflect.Slice {
			n := d.IntN(4)
			v.Set(reflect.MakeSlice(t, n, n))
		}
		for i := range v.Len() {
			d.fill(v.Index(i))
		}
	}
}
