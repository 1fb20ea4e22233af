package raygo

import (
	"fmt"
	"math"
	"reflect"
	"time"
)

// keyHash is the hash of a shuffle's key. hash/maphash cannot serve, because it differs between
// processes. Integers are hashed by value, so that the size of an int does not matter.
type keyHash uint64

// keyHasher returns a function that hashes keys without allocating. One goroutine may use it.
func keyHasher[K comparable]() func(K) (uint64, error) {
	var current K
	value := reflect.ValueOf(&current).Elem()
	return func(key K) (uint64, error) {
		current = key
		var h keyHash
		err := h.addValue(value)
		return uint64(h), err
	}
}

// addWord mixes x in with a step of SplitMix64.
func (h *keyHash) addWord(x uint64) {
	x += uint64(*h) + 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	*h = keyHash(x ^ x>>31)
}

func (h *keyHash) addFloat(f float64) {
	if f == 0 || math.IsNaN(f) { // -0 equals 0, and the bits of a NaN depend on the processor.
		f = 0
	}
	h.addWord(math.Float64bits(f))
}

func (h *keyHash) addString(s string) {
	var word uint64
	for i := range len(s) {
		word = word<<8 | uint64(s[i])
		if i%8 == 7 {
			h.addWord(word)
		}
	}
	h.addWord(word)
}

func (h *keyHash) addValue(v reflect.Value) (err error) {
	switch kind := v.Kind(); {
	case v.CanInt():
		h.addWord(uint64(v.Int()))
	case v.CanUint():
		h.addWord(v.Uint())
	case kind == reflect.String:
		h.addString(v.String())
	case v.CanFloat():
		h.addFloat(v.Float())
	case v.CanComplex():
		h.addFloat(real(v.Complex()))
		h.addFloat(imag(v.Complex()))
	case kind == reflect.Bool && v.Bool():
		h.addWord(1)
	case kind == reflect.Bool, kind == reflect.Invalid: // false, or a nil interface
		h.addWord(0)
	case kind == reflect.Interface:
		err = h.addValue(v.Elem())
	case kind == reflect.Array:
		for i := 0; i < v.Len() && err == nil; i++ {
			err = h.addValue(v.Index(i))
		}
	case kind == reflect.Struct:
		err = h.addStruct(v)
	default:
		err = fmt.Errorf("a key cannot be or contain a %s: use a number, a string, or a struct of those", v.Type())
	}
	return err
}

func (h *keyHash) addStruct(v reflect.Value) error {
	if v.Type() == reflect.TypeFor[time.Time]() && v.CanInterface() {
		t, _ := reflect.TypeAssert[time.Time](v)
		h.addWord(uint64(t.Unix()))
		h.addWord(uint64(t.Nanosecond()))
		return nil
	}
	for i := range v.NumField() {
		field := v.Field(i)
		if field.Kind() == reflect.Pointer && !field.CanInterface() {
			continue // such as the zone of a netip.Addr; equal keys still get equal hashes
		}
		if err := h.addValue(field); err != nil {
			return err
		}
	}
	return nil
}
