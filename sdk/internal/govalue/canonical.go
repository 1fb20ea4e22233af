package govalue

import (
	"encoding/binary"
	"reflect"
	"unsafe"
)

// Equal values usually have equal bytes. The canonical form of a value is its encoding without the exceptions:
//
//   - A ref is left out, since a task that runs again makes its refs under new IDs.
//   - A time has no zone, since time.Local differs between machines.
//   - An encoder of the program's own may write the entries of a map in any order. So its bytes count, but not
//     their order.
//   - What gob writes is left out, since it numbers types in the order in which its process has met them.
//
// It serves only to compare values, and cannot be decoded.

// AppendCanonical writes the canonical form of the value at p. If Append has left Varies false, it is the same as
// the encoding.
func (e *Encoder) AppendCanonical(b []byte, plan *Plan, p unsafe.Pointer) ([]byte, error) {
	e.isCanonical = true // Append resets it.
	return e.Append(b, plan, p)
}

// variation says what may differ between the encodings of equal values.
type variation uint8

const (
	variesNever variation = iota
	variesInOrder
	variesWholly
)

func (c *codec) variationOf(t reflect.Type) variation {
	switch {
	case c.name == "gob" && t.PkgPath() != "math/big":
		return variesWholly
	case c.name != "protobuf" && hasPart(t, mayBeMap):
		return variesInOrder
	}
	return variesNever
}

func mayBeMap(t reflect.Type) bool {
	return t.Kind() == reflect.Map || t.Kind() == reflect.Interface || t.Kind() == reflect.UnsafePointer
}

// unorderedHash is the same for all orders of the bytes.
func unorderedHash(data []byte) (sum uint64) {
	for _, b := range data {
		x := (uint64(b) + 1) * 0x9e3779b97f4a7c15
		sum += x ^ x>>29
	}
	return sum
}

// vary notes how the bytes from start on may differ for an equal value, and in the canonical form replaces them.
func (e *Encoder) vary(start int, how variation) {
	if how == variesNever {
		return
	}
	e.Varies = true
	if !e.isCanonical {
		return
	}
	var sum uint64
	if how == variesInOrder {
		sum = unorderedHash(e.buf[start:])
	}
	e.buf = binary.LittleEndian.AppendUint64(e.buf[:start], sum)
}
