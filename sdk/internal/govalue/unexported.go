package govalue

import (
	"fmt"
	"reflect"
	"sync"
	"unsafe"
)

// An unexported field is sent like any other if its type allows that. Otherwise it must be zero.

// isLock reports whether t only coordinates the goroutines of one process. It arrives as new.
func isLock(t reflect.Type) bool {
	isSync := t == reflect.TypeFor[sync.Mutex]() || t == reflect.TypeFor[sync.RWMutex]() ||
		t == reflect.TypeFor[sync.WaitGroup]()
	return isSync && !HasCodec(t)
}

func (plan *Plan) useLock() {
	plan.name, plan.beyondCBOR = "lock", true
	plan.encode = func(e *Encoder, _ unsafe.Pointer) error {
		e.byte(0)
		return nil
	}
	plan.decode = func(d *decoder, _ unsafe.Pointer) { d.byte() }
}

// hasNoData reports whether a field of the struct t is no part of its value, such as a marker or the bookkeeping of a
// protobuf message.
func hasNoData(t reflect.Type, f *reflect.StructField) bool {
	isMessage := t.Field(0).Type.Name() == "MessageState"
	return f.Type.Size() == 0 || isMessage && (f.Name == "state" || f.Name == "sizeCache")
}

// isOpaque reports whether t is a struct whose fields are all unexported.
func isOpaque(t reflect.Type) bool {
	visible, hidden := countFields(t)
	return visible == 0 && hidden > 0
}

// isPlainData reports whether a copy of a t is as good as the original. An opaque struct with a pointer may be the
// handle of a file, or a list whose nodes must stay shared.
func isPlainData(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || isSpecial(t) || isLock(t) {
		return true
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer:
		return isSpecial(t.Elem()) || isLock(t.Elem())
	case reflect.Interface:
		return t.NumMethod() == 0 || t == reflect.TypeFor[error]()
	case reflect.Slice, reflect.Array:
		return isPlainData(t.Elem(), seen)
	case reflect.Map:
		return isPlainData(t.Key(), seen) && isPlainData(t.Elem(), seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if !isExcluded(&f) && !hasNoData(t, &f) && !isPlainData(f.Type, seen) {
				return false
			}
		}
		return t.PkgPath() != "sync" // What a sync.Once has done may not have been sent.
	}
	return refusalOf(t) == ""
}

// isSendable reports whether the plan of t would have no refusal, without making it.
func isSendable(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || isSpecial(t) {
		return true
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return isSendable(t.Elem(), seen)
	case reflect.Map:
		return isSendable(t.Key(), seen) && isSendable(t.Elem(), seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if !isExcluded(&f) && !isHidden(&f) && !isOptional(t, &f) && !isSendable(f.Type, seen) {
				return false
			}
		}
	}
	return refusalOf(t) == ""
}

// useExtras has the struct's extra fields follow its others, and checks those that must be zero.
func (plan *Plan) useExtras(extras []field) {
	encodeBase, decodeBase := plan.encode, plan.decode
	plan.encode = func(e *Encoder, p unsafe.Pointer) error {
		if err := encodeBase(e, p); err != nil {
			return err
		}
		for i := range extras {
			if err := extras[i].encodeExtra(e, unsafe.Add(p, extras[i].offset)); err != nil {
				return within("."+extras[i].name, err)
			}
		}
		return nil
	}
	plan.decode = func(d *decoder, p unsafe.Pointer) {
		decodeBase(d, p)
		if d.lacksExtras {
			return
		}
		for i := range extras {
			if f := &extras[i]; f.role == extra && (!f.optional || d.byte() != 0) {
				f.plan.decode(d, unsafe.Add(p, f.offset))
			}
		}
	}
}

func (f *field) encodeExtra(e *Encoder, p unsafe.Pointer) error {
	if f.role == extra && !f.optional {
		return f.plan.encode(e, p)
	}
	isZero := reflect.NewAt(f.typ, p).Elem().IsZero()
	switch {
	case f.role == extra && isZero:
		e.byte(0)
	case f.role == extra:
		e.byte(1)
		return f.plan.encode(e, p)
	case !isZero:
		return fmt.Errorf("the field is set, and a %s cannot be sent to another process: tag it `cbor:\"-\"` if the "+
			"receiver does not need it, or use raygo.RegisterCodec for its struct", f.typ)
	}
	return nil
}
