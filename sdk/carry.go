package raygo

import (
	"encoding"
	"fmt"
	"math/big"
	"reflect"
	"strings"
	"sync"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/raygo/raygo/sdk/internal/govalue"
)

// This file says how the CBOR library sees a type. Python and older Go programs get values in that way.

// Types that encode themselves, so their fields are not checked.
var (
	typeCBORMarshaler   = reflect.TypeFor[cbor.Marshaler]()
	typeCBORUnmarshaler = reflect.TypeFor[cbor.Unmarshaler]()
	typeBinMarshaler    = reflect.TypeFor[encoding.BinaryMarshaler]()
	typeBinUnmarshaler  = reflect.TypeFor[encoding.BinaryUnmarshaler]()
	typeTime            = reflect.TypeFor[time.Time]()
	typeBigInt          = reflect.TypeFor[big.Int]()
	typeLinked          = reflect.TypeFor[linked]()
)

// linked is a type that stands for an object: Ref, Stream and Actor.
type linked interface{ linkedType() }

func isLinked(t reflect.Type) bool {
	return t.Implements(typeLinked) && t.Kind() != reflect.Interface
}

// encodesItself reports whether values of t are encoded by their own methods.
func encodesItself(t reflect.Type) bool {
	if t == typeTime || t == typeBigInt {
		return true
	}
	p := reflect.PointerTo(t)
	return p.Implements(typeCBORMarshaler) && p.Implements(typeCBORUnmarshaler) ||
		p.Implements(typeBinMarshaler) && p.Implements(typeBinUnmarshaler)
}

// checkCBOR returns an error if values of t have no form in CBOR. It cannot check what an interface
// will hold.
func checkCBOR(t reflect.Type) error {
	return checkCBORAt(t, t.String(), map[reflect.Type]bool{})
}

// checkCBORAt is checkCBOR for a part of a type. at is the path to that part, for errors.
func checkCBORAt(t reflect.Type, at string, seen map[reflect.Type]bool) error {
	if seen[t] || isLinked(t) || encodesItself(t) {
		return nil
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Chan, reflect.Func, reflect.UnsafePointer, reflect.Uintptr, reflect.Complex64, reflect.Complex128:
		return fmt.Errorf("%s: a %s cannot be exchanged with Python", at, t.Kind())
	case reflect.Interface:
		if t.NumMethod() > 0 {
			return fmt.Errorf("%s: an interface with methods (%s) cannot be decoded on the other side: "+
				"use a concrete type, or any", at, t)
		}
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return checkCBORAt(t.Elem(), at, seen)
	case reflect.Map:
		if err := checkCBORAt(t.Key(), at+" (key)", seen); err != nil {
			return err
		}
		return checkCBORAt(t.Elem(), at+" (value)", seen)
	case reflect.Struct:
		return checkStruct(t, at, seen)
	}
	return nil
}

func checkStruct(t reflect.Type, at string, seen map[reflect.Type]bool) error {
	carried, hidden := 0, 0
	for f := range fieldsOf(t) {
		if !f.IsExported() && !f.Anonymous {
			hidden++
			continue
		}
		carried++
		if err := checkCBORAt(f.Type, at+"."+f.Name, seen); err != nil {
			return err
		}
	}
	if carried == 0 && hidden > 0 {
		return fmt.Errorf("%s: struct %s has no exported fields, so none of its data would be sent", at, t)
	}
	return nil
}

// fieldsOf yields the fields of a struct that its tags do not exclude.
func fieldsOf(t reflect.Type) func(yield func(reflect.StructField) bool) {
	return func(yield func(reflect.StructField) bool) {
		for i := range t.NumField() {
			f := t.Field(i)
			tag, ok := f.Tag.Lookup("cbor")
			if !ok {
				tag = f.Tag.Get("json")
			}
			if name, _, _ := strings.Cut(tag, ","); name == "-" {
				continue
			}
			if !yield(f) {
				return
			}
		}
	}
}

// traits are what a walk over values of a type has to look for.
type traits struct {
	links  bool // may hold a Ref or a Stream
	deep   bool // may nest without limit, or contain itself
	locked bool // has a part with a lock: see unshared
	hides  bool // has a field that CBOR may leave out
}

var traitTable sync.Map // reflect.Type to traits

func traitsOf(t reflect.Type) traits {
	if v, ok := traitTable.Load(t); ok {
		return v.(traits)
	}
	tr := findTraits(t, map[reflect.Type]bool{})
	traitTable.Store(t, tr)
	return tr
}

// findTraits computes the traits of t. above has the types that enclose t, to detect recursive
// ones.
func findTraits(t reflect.Type, above map[reflect.Type]bool) (tr traits) {
	if isLinked(t) {
		return traits{links: true, hides: hidesFromCBOR(t)}
	}
	if above[t] {
		return traits{deep: true}
	}
	if encodesItself(t) {
		return traits{hides: hidesFromCBOR(t)}
	}
	above[t] = true
	defer delete(above, t)
	tr = traitsOfParts(t, above)
	tr.locked = tr.locked || govalue.For(t).IsLocked()
	tr.hides = tr.hides || hidesFromCBOR(t)
	return tr
}

// hidesFromCBOR reports whether t is a struct with a field that CBOR may leave out, or points to one.
func hidesFromCBOR(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t.Kind() == reflect.Struct && govalue.For(t).HidesFromCBOR()
}

func traitsOfParts(t reflect.Type, above map[reflect.Type]bool) (tr traits) {
	switch t.Kind() {
	case reflect.Interface:
		return traits{links: true, deep: true}
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return findTraits(t.Elem(), above)
	case reflect.Map:
		k, v := findTraits(t.Key(), above), findTraits(t.Elem(), above)
		return traits{links: k.links || v.links, deep: k.deep || v.deep, locked: v.locked, hides: k.hides || v.hides}
	case reflect.Struct:
		for f := range fieldsOf(t) {
			if f.IsExported() || f.Anonymous {
				x := findTraits(f.Type, above)
				tr.links, tr.deep = tr.links || x.links, tr.deep || x.deep
				tr.locked, tr.hides = tr.locked || x.locked, tr.hides || x.hides
			}
		}
	}
	return tr
}

// maxDepth limits the nesting of a value, so that a cycle is an error and not a stack overflow.
const maxDepth = 10_000

var errTooDeep = fmt.Errorf("the value nests deeper than %d levels, or contains itself", maxDepth)

// linkWalk visits the refs and streams that the CBOR library would find in a value.
type linkWalk struct {
	visit func(AnyRef) error
	// stopsAtLock ends the walk with errLocked, before it reads a part that others may be changing.
	stopsAtLock bool
	// wantsWhole ends the walk with govalue.ErrNotInCBOR at a field that CBOR would leave out.
	wantsWhole bool
}

// walkRow is for the commonest map with interfaces. Reflection would allocate for each of its entries.
func (w linkWalk) walkRow(row map[string]any, depth int) error {
	for _, value := range row {
		if err := w.walk(reflect.ValueOf(value), depth); err != nil {
			return err
		}
	}
	return nil
}

func (w linkWalk) walk(v reflect.Value, depth int) error {
	if depth > maxDepth {
		return errTooDeep
	}
	if v.Kind() == reflect.Interface && !v.IsNil() {
		v = v.Elem()
	}
	if v.Kind() <= reflect.Complex128 || v.Kind() == reflect.String {
		return nil
	}
	t := v.Type()
	tr := traitsOf(t)
	if tr.locked && w.stopsAtLock {
		return errLocked
	}
	mayLose := tr.hides && w.wantsWhole
	if mayLose && reflect.Indirect(v).Kind() == reflect.Struct {
		s := reflect.Indirect(v)
		if err := govalue.For(s.Type()).CheckCBOR(s); err != nil {
			return err
		}
	}
	if isLinked(t) {
		if v.Kind() == reflect.Pointer && v.IsNil() || !v.CanInterface() {
			return nil
		}
		return w.visit(v.Interface().(AnyRef))
	}
	if !tr.links && !tr.deep && !mayLose {
		return nil
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			return nil
		}
		return w.walk(v.Elem(), depth+1)
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			if err := w.walk(v.Index(i), depth+1); err != nil {
				return err
			}
		}
	case reflect.Map:
		if t == reflect.TypeFor[map[string]any]() && v.CanInterface() {
			return w.walkRow(v.Interface().(map[string]any), depth+1)
		}
		for it := v.MapRange(); it.Next(); {
			if err := w.walk(it.Key(), depth+1); err != nil {
				return err
			}
			if err := w.walk(it.Value(), depth+1); err != nil {
				return err
			}
		}
	case reflect.Struct:
		for f := range fieldsOf(t) {
			if f.IsExported() || f.Anonymous {
				if err := w.walk(v.Field(f.Index[0]), depth+1); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
