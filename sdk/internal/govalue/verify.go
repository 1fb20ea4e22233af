package govalue

import (
	"fmt"
	"reflect"
	"unsafe"
)

// verified makes a codec try each value at the sender. Methods for text and JSON are written for other readers than
// the same Go type, and often lose something, such as the types of the numbers in an any.
//
// The trial uses only the methods. The value may be in use, and nothing else knows which locks guard its fields.
func verified(t reflect.Type, c *codec) *codec {
	var aboutAny string
	if hasPart(t, isAny) {
		aboutAny = fmt.Sprintf("a %s is sent by its %s methods, so what it holds in an any may arrive changed, "+
			"for example an int as a float64: use raygo.RegisterCodec to keep it whole", t, c.name)
	}
	c.verify = func(host Host, sent unsafe.Pointer) error {
		restored := reflect.New(t).UnsafePointer()
		if err := c.decode(sent, restored); err != nil {
			return fmt.Errorf("the %s methods of %s cannot read what they write (%w): put "+
				"`var _ = raygo.RegisterCodec(encode, decode)` for it above the functions that use it", c.name, t, err)
		}
		switch {
		case aboutAny != "":
			host.Warn(aboutAny)
		case !c.encodesAs(restored, *(*[]byte)(sent)):
			host.Warn(fmt.Sprintf("a %s is sent by its %s methods, and arrives changed: "+
				"use raygo.RegisterCodec to keep it whole", t, c.name))
		}
		return nil
	}
	return c
}

func isAny(t reflect.Type) bool { return t.Kind() == reflect.Interface && t.NumMethod() == 0 }

// encodesAs reports whether the value at p gives these bytes, in any order: a set may list its elements at random.
func (c *codec) encodesAs(p unsafe.Pointer, want []byte) bool {
	defer func() { _ = recover() }() // A decoded value may lack what a constructor sets, and still be of use.
	got, err := c.encode(p)
	return err == nil && unorderedHash(*(*[]byte)(got)) == unorderedHash(want)
}
