package govalue

import (
	"encoding/binary"
	"fmt"
	"reflect"
	"strings"
	"sync"
	"unsafe"
)

// Plan says how the values of one type are written and read.
type Plan struct {
	// Survey returns what is known of all values of the type.
	Survey func() *Survey

	typ    reflect.Type
	encode func(e *Encoder, p unsafe.Pointer) error
	decode func(d *decoder, p unsafe.Pointer)

	// name stands for the type in the hash, if its structure does not.
	name string
	// refusal says why the type itself cannot be sent. It then has no encode and decode.
	refusal string
	// beyondCBOR says that CBOR might not keep the type's values, whatever its parts are.
	beyondCBOR bool
	// isLocked says that the type has a lock, and a codec that the CBOR library does not call.
	isLocked bool
	// isMessage says that the type is a protobuf message that encodes itself.
	isMessage bool
	// lostInCBOR is why CBOR keeps no value of the struct. It leaves out hiddenFromCBOR, which is a loss unless they
	// are zero.
	lostInCBOR     error
	hiddenFromCBOR []field

	// key and elem are the parts of a container. elem is also the type that a codec sends.
	key, elem *Plan
	fields    []field
}

var (
	plans sync.Map // reflect.Type to *Plan, once it is complete
	// planning is held while plans are made or a codec is added.
	planning sync.Mutex
)

// For returns the plan of a type.
func For(t reflect.Type) *Plan {
	if plan, ok := plans.Load(t); ok {
		return plan.(*Plan)
	}
	planning.Lock()
	defer planning.Unlock()
	made := planner{}
	plan := made.plan(t)
	for t, plan := range made {
		plans.Store(t, plan)
	}
	return plan
}

// planner has the plans that are being made. A type that contains itself finds its unfinished plan here.
type planner map[reflect.Type]*Plan

func (made planner) plan(t reflect.Type) *Plan {
	if plan, ok := plans.Load(t); ok {
		return plan.(*Plan)
	}
	if plan := made[t]; plan != nil {
		return plan
	}
	plan := &Plan{typ: t}
	plan.Survey = sync.OnceValue(plan.survey)
	made[t] = plan
	switch codec := codecOf(t); {
	case codec != nil:
		plan.elem = made.plan(codec.sent)
		plan.useCodec(codec)
	case IsLink(t):
		plan.useLink()
	case isLock(t):
		plan.useLock()
	case isTime(t):
		plan.name, plan.encode, plan.decode, plan.beyondCBOR = "time", encodeTime, decodeTime, t != typeTime
	default:
		plan.beyondCBOR = t.Kind() != reflect.Pointer && hasCBORMethod(t)
		made.byKind(plan)
	}
	return plan
}

func (made planner) byKind(plan *Plan) {
	t := plan.typ
	plan.refusal = refusalOf(t)
	if plan.refusal != "" {
		return
	}
	switch t.Kind() {
	case reflect.Int:
		useInteger[int](plan)
	case reflect.Int32:
		useInteger[int32](plan)
	case reflect.Int64:
		useInteger[int64](plan)
	case reflect.Uint:
		useInteger[uint](plan)
	case reflect.Uint32:
		useInteger[uint32](plan)
	case reflect.Uint64:
		useInteger[uint64](plan)
	case reflect.String:
		plan.encode = func(e *Encoder, p unsafe.Pointer) error {
			e.string(*(*string)(p))
			return nil
		}
		plan.decode = func(d *decoder, p unsafe.Pointer) { *(*string)(p) = string(d.bytes()) }
	case reflect.Interface:
		plan.encode, plan.decode = plan.encodeInterface, plan.decodeInterface
	case reflect.Pointer:
		plan.elem, plan.encode, plan.decode = made.plan(t.Elem()), plan.encodePointer, plan.decodePointer
	case reflect.Slice:
		plan.elem = made.plan(t.Elem())
		plan.useSlice()
	case reflect.Array:
		plan.elem = made.plan(t.Elem())
		plan.useArray()
	case reflect.Map:
		plan.key, plan.elem = made.plan(t.Key()), made.plan(t.Elem())
		plan.encode, plan.decode = plan.encodeMap, plan.decodeMap
		plan.beyondCBOR = plan.beyondCBOR || !isScalar(t.Key())
	case reflect.Struct:
		made.useStruct(plan)
	default:
		plan.useFlat(flatOf(t))
		plan.beyondCBOR = plan.beyondCBOR || !isScalar(t)
	}
}

// refusalOf says why a type without a codec cannot be sent, apart from its parts. It is empty if it can.
func refusalOf(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Chan, reflect.Func, reflect.UnsafePointer, reflect.Uintptr:
		return fmt.Sprintf("a %s cannot be sent to another process", t.Kind())
	case reflect.Struct:
		if isOpaque(t) && !isPlainData(t, map[reflect.Type]bool{}) {
			return fmt.Sprintf("struct %s has no exported fields, and holds more than plain data: "+
				"put `var _ = raygo.RegisterCodec(encode, decode)` for it above the functions that use it", t)
		}
	}
	return ""
}

// useInteger writes integers as signed varints. Large unsigned ones wrap around, and back.
func useInteger[T int | int32 | int64 | uint | uint32 | uint64](plan *Plan) {
	plan.encode = func(e *Encoder, p unsafe.Pointer) error {
		e.buf = binary.AppendVarint(e.buf, int64(*(*T)(p)))
		return nil
	}
	plan.decode = func(d *decoder, p unsafe.Pointer) { storeInteger(d, (*T)(p), d.varint()) }
}

func storeInteger[T int | int32 | int64 | uint | uint32 | uint64](d *decoder, to *T, v int64) {
	*to = T(v)
	if int64(*to) != v {
		d.check(fmt.Errorf("%d overflows an %T on this machine; use a type of 64 bits", v, *to))
	}
}

// isScalar reports whether t is a bool, a real number or a string.
func isScalar(t reflect.Type) bool { return t.Kind() <= reflect.Float64 || t.Kind() == reflect.String }

// isSpecial reports whether t is sent by other means than its structure.
func isSpecial(t reflect.Type) bool { return IsLink(t) || isTime(t) || codecOf(t) != nil }

// sdkPath is the import path of the SDK.
var sdkPath = strings.TrimSuffix(reflect.TypeFor[Plan]().PkgPath(), "/internal/govalue")

// IsLink reports whether t is one of the SDK's types that stand for an object. One that embeds them is not.
func IsLink(t reflect.Type) bool {
	name, _, _ := strings.Cut(t.Name(), "[")
	return t.PkgPath() == sdkPath && (name == "Ref" || name == "Actor" || name == "Stream")
}

func (plan *Plan) useLink() {
	plan.name = "link"
	plan.encode = func(e *Encoder, p unsafe.Pointer) error {
		e.Varies = true
		if e.isCanonical {
			return nil
		}
		b, err := e.Host.EncodeLink(reflect.NewAt(plan.typ, p).Interface())
		e.bytes(b)
		return err
	}
	plan.decode = func(d *decoder, p unsafe.Pointer) {
		d.check(d.host.DecodeLink(d.bytes(), reflect.NewAt(plan.typ, p).Interface()))
	}
}

// at returns the value at p. It can be read and set even if it is an unexported field.
func (plan *Plan) at(p unsafe.Pointer) reflect.Value { return reflect.NewAt(plan.typ, p).Elem() }

// encodeValue writes a value that need not have an address.
func (plan *Plan) encodeValue(e *Encoder, v reflect.Value) error {
	held := reflect.New(plan.typ)
	held.Elem().Set(v)
	return plan.encode(e, held.UnsafePointer())
}

func (plan *Plan) decodeValue(d *decoder) reflect.Value {
	held := reflect.New(plan.typ)
	plan.decode(d, held.UnsafePointer())
	return held.Elem()
}

// IsLocked reports whether the type has a lock, and a codec that the CBOR library does not call.
func (plan *Plan) IsLocked() bool { return plan.isLocked }
