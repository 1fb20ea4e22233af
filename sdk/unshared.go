package raygo

import (
	"errors"
	"reflect"

	"github.com/raygo/raygo/sdk/internal/govalue"
)

// A type may have a lock that only its codec takes. The CBOR library does not call that codec, and would read the
// fields while the program changes them. So it gets a value in which such parts are copies that their codecs have made.

var errLocked = errors.New("a part of the value has a lock")

// readable returns v as the CBOR library may read it, which is a copy if it has a lock, and records its refs. It fails
// if CBOR would leave out a field.
func (e *encoder) readable(v any) (reflect.Value, error) {
	value, refs := reflect.ValueOf(v), len(e.nested)
	err := linkWalk{visit: e.collect, stopsAtLock: true, wantsWhole: true}.walk(value, 0)
	if !errors.Is(err, errLocked) {
		return value, err
	}
	e.nested = e.nested[:refs]
	if value, err = unshared(value, 0); err != nil {
		return value, err
	}
	return value, linkWalk{visit: e.collect, wantsWhole: true}.walk(value, 0)
}

// unshared returns an addressable copy of v, which shares all parts that lead to no lock.
func unshared(v reflect.Value, depth int) (reflect.Value, error) {
	copied := reflect.New(v.Type()).Elem()
	return copied, copyUnshared(copied, v, depth)
}

// copyUnshared sets the zero value to as unshared would. It reads nothing of a locked part by itself.
func copyUnshared(to, from reflect.Value, depth int) error {
	t := from.Type()
	found := linkWalk{visit: func(AnyRef) error { return nil }, stopsAtLock: true}.walk(from, depth)
	switch {
	case !errors.Is(found, errLocked):
		to.Set(from)
		return found
	case govalue.For(t).IsLocked():
		copyLocked(to, addressable(from))
		return nil
	case t.Kind() == reflect.Struct:
		return copyFields(to, addressable(from), depth+1)
	case t.Kind() == reflect.Array:
		return copyElements(to, from, depth+1)
	case from.IsNil():
		return nil
	case t.Kind() == reflect.Slice:
		to.Set(reflect.MakeSlice(t, from.Len(), from.Len()))
		return copyElements(to, from, depth+1)
	case t.Kind() == reflect.Map:
		return copyEntries(to, from, depth+1)
	}
	elem, err := unshared(from.Elem(), depth+1)
	if t.Kind() == reflect.Pointer {
		elem = elem.Addr()
	}
	to.Set(elem)
	return err
}

// copyLocked has a codec make the copy.
func copyLocked(to, from reflect.Value) {
	err := codecFor(to.Type()).copyValue(to.Addr().UnsafePointer(), from.Addr().UnsafePointer())
	if err != nil {
		to.Set(from) // CBOR can send some values that their codecs refuse.
	}
}

func addressable(v reflect.Value) reflect.Value {
	if v.CanAddr() {
		return v
	}
	held := reflect.New(v.Type()).Elem()
	held.Set(v)
	return held
}

func copyFields(to, from reflect.Value, depth int) error {
	read := map[int]bool{}
	for f := range fieldsOf(from.Type()) {
		read[f.Index[0]] = f.IsExported() || f.Anonymous
	}
	for i := range from.NumField() {
		field := func(v reflect.Value) reflect.Value {
			return reflect.NewAt(v.Field(i).Type(), v.Field(i).Addr().UnsafePointer()).Elem()
		}
		if !read[i] {
			field(to).Set(field(from)) // a marshaler may need it
		} else if err := copyUnshared(field(to), field(from), depth); err != nil {
			return err
		}
	}
	return nil
}

func copyElements(to, from reflect.Value, depth int) error {
	for i := range from.Len() {
		if err := copyUnshared(to.Index(i), from.Index(i), depth); err != nil {
			return err
		}
	}
	return nil
}

func copyEntries(to, from reflect.Value, depth int) error {
	to.Set(reflect.MakeMapWithSize(from.Type(), from.Len()))
	for key, value := range from.Seq2() {
		copied, err := unshared(value, depth)
		if err != nil {
			return err
		}
		to.SetMapIndex(key, copied)
	}
	return nil
}
