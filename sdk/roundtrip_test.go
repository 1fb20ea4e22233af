package raygo

import (
	"math/big"
	"math/rand/v2"
	"reflect"
	"time"
	_ "time/tzdata"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/sdk/internal/govalue"
)

// draw makes types and values from a seed.
type draw struct {
	*rand.Rand
	// plain keeps to the types that CBOR has a form for.
	plain bool
}

func oneOf[T any](d draw, choices ...T) T { return choices[d.IntN(len(choices))] }

func (d draw) scalar() reflect.Type {
	if !d.plain && d.IntN(8) == 0 {
		return reflect.TypeOf(oneOf[any](d, 0i, complex64(0)))
	}
	return reflect.TypeOf(oneOf[any](d, false, 0, int8(0), int16(0), int32(0), int64(0), uint(0), uint8(0), uint16(0),
		uint32(0), uint64(0), float32(0), 0.0, "", time.Second))
}

func (d draw) typ(depth int) reflect.Type {
	if depth == 0 {
		return d.scalar()
	}
	switch d.IntN(10) {
	case 0:
		return reflect.PointerTo(d.typ(depth - 1))
	case 1, 2:
		return reflect.SliceOf(d.typ(depth - 1))
	case 3:
		return reflect.ArrayOf(d.IntN(4), d.typ(depth-1))
	case 4:
		return reflect.MapOf(oneOf(d, d.scalar(), reflect.ArrayOf(2, d.scalar())), d.typ(depth-1))
	case 5:
		return oneOf(d, reflect.TypeFor[any](), typeTime, typeBigInt)
	case 6:
		return d.scalar()
	}
	return d.structType(depth)
}

// structType draws from few names, so that those of embedded structs collide.
func (d draw) structType(depth int) reflect.Type {
	var fields []reflect.StructField
	for _, letter := range d.Perm(5)[:d.IntN(5)] {
		f := reflect.StructField{Name: string(rune('A' + letter)), Type: d.typ(depth - 1)}
		f.Anonymous = f.Type.Kind() == reflect.Struct && f.Type.Name() == "" && d.IntN(2) == 0
		if d.IntN(4) == 0 {
			f.Tag = oneOf[reflect.StructTag](d, `json:"-"`, `json:"A"`, `json:"a"`, `json:",omitempty"`)
		}
		fields = append(fields, f)
	}
	return reflect.StructOf(fields)
}

func (d draw) value(t reflect.Type) reflect.Value {
	v := reflect.New(t).Elem()
	switch kind := t.Kind(); {
	case d.IntN(6) == 0:
	case t == typeTime:
		zone := oneOf(d, time.UTC, time.FixedZone("CET", 3600), must(time.LoadLocation("Europe/Berlin")))
		v.Set(reflect.ValueOf(time.Unix(d.Int64()>>(24+d.IntN(16)), d.Int64N(1e9)).In(zone)))
	case t == typeBigInt:
		v.Set(reflect.ValueOf(new(big.Int).Lsh(big.NewInt(int64(d.Uint64()|1)), d.UintN(99))).Elem())
	case v.CanInt():
		v.SetInt(int64(d.Uint64()) >> d.IntN(64))
	case v.CanUint():
		v.SetUint(d.Uint64() >> d.IntN(64))
	case v.CanFloat():
		v.SetFloat(d.NormFloat64())
	case v.CanComplex():
		v.SetComplex(complex(d.Float64(), d.Float64()))
	case kind == reflect.Bool:
		v.SetBool(true)
	case kind == reflect.String:
		v.SetString(oneOf(d, "a", "größer", "\xff\x00"))
	case kind == reflect.Pointer:
		v.Set(d.value(t.Elem()).Addr())
	case kind == reflect.Interface:
		held := d.typ(2)
		must(0, govalue.Register(held))
		v.Set(d.value(held))
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(t, 0, 0))
		for range d.IntN(4) {
			v.Set(reflect.Append(v, d.value(t.Elem())))
		}
	case kind == reflect.Array:
		for i := range t.Len() {
			v.Index(i).Set(d.value(t.Elem()))
		}
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for range d.IntN(4) {
			v.SetMapIndex(d.value(t.Key()), d.value(t.Elem()))
		}
	default:
		for i := range t.NumField() {
			v.Field(i).Set(d.value(t.Field(i).Type))
		}
	}
	return v
}

func encodeFor(who readers, v reflect.Value) (ipc.Format, []byte, error) {
	e := encoder{readers: who, sorted: true}
	f, err := e.append(codecFor(v.Type()), v.Addr().UnsafePointer())
	return f, e.buf, err
}
