package govalue

import (
	"fmt"
	"reflect"
	"unsafe"
)

// verified makes a codec try each value at the sender. Methods for text and JSON are written for other readers than
// the same Go type, and often lose something, such as the types of the numbers in an any.
//
// Only the fields show what has become of an any. They are not read if the type has a lock, since the value may be in
// use, so such a type is refused.
func verified(t reflect.Type, c *codec) *codec {
	const remedy = "put `var _ = raygo.RegisterCodec(encode, decode)` for it above the functions that use it"
	hasAny := hasPart(t, isAny)
	isUnverifiable := hasAny && hasLock(t, "", map[reflect.Type]bool{})
	c.verify = func(p, sent unsafe.Pointer) error {
		if isUnverifiable {
			return fmt.Errorf("the %s methods of %s may change what it holds in an any, for example an int to a "+
				"float64: %s", c.name, t, remedy)
		}
		restored := reflect.New(t)
		if err := c.decode(sent, restored.UnsafePointer()); err != nil {
			return fmt.Errorf("the %s methods of %s cannot read what they write (%w): %s", c.name, t, err, remedy)
		}
		if !c.encodesAs(restored.UnsafePointer(), *(*[]byte)(sent)) ||
			hasAny && !reflect.DeepEqual(restored.Interface(), reflect.NewAt(t, p).Interface()) {
			return fmt.Errorf("the %s methods of %s would change the value: %s", c.name, t, remedy)
		}
		return nil
	}
	return c
}

func isAny(t reflect.Type) bool { return t.Kind() == reflect.Interface && t.NumMethod() == 0 }

// encodesAs reports whether the value at p gives these bytes, in any order: a set may list its elements at random.
func (c *codec) encodesAs(p unsafe.Pointer, want []byte) bool {
	defer func() { _ = recover() }() // A decoded value may lack what a constructor sets.
	got, err := c.encode(p)
	return err == nil && unorderedHash(*(*[]byte)(got)) == unorderedHash(want)
}
