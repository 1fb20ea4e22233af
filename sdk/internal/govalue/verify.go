package govalue

import (
	"fmt"
	"reflect"
	"unsafe"
)

// verified makes a codec try each value at the sender. Methods for text and JSON are written for other readers than
// the same Go type, and often lose something, such as the types of the numbers in an any.
func verified(t reflect.Type, c *codec) *codec {
	c.verify = func(host Host, p, sent unsafe.Pointer) error {
		restored := reflect.New(t)
		if err := c.decode(sent, restored.UnsafePointer()); err != nil {
			return fmt.Errorf("the %s methods of %s cannot read what they write (%w): put "+
				"`var _ = raygo.RegisterCodec(encode, decode)` for it above the functions that use it", c.name, t, err)
		}
		if !reflect.DeepEqual(restored.Interface(), reflect.NewAt(t, p).Interface()) {
			host.Warn(fmt.Sprintf("a %s is sent by its %s methods, and arrives changed, for example with float64 for "+
				"the numbers in an any: use raygo.RegisterCodec to keep it whole", t, c.name))
		}
		return nil
	}
	return c
}
