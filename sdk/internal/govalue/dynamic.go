package govalue

import (
	"fmt"
	"reflect"
	"unsafe"
)

// An interface begins with a byte that says what it holds.
const (
	holdsNil      = iota
	holdsTyped    // a type, as registry.go writes it, and a value
	holdsSentinel // the name of a registered error
	holdsError    // a sentError
	holdsUntyped  // bytes for Host.DecodeUntyped; no longer written
)

func (plan *Plan) encodeInterface(e *Encoder, p unsafe.Pointer) error {
	v := plan.at(p).Elem()
	if !v.IsValid() {
		e.byte(holdsNil)
		return nil
	}
	var m mark
	if v.Kind() == reflect.Pointer {
		m = mark{plan: For(v.Type()), target: v.UnsafePointer(), length: -1}
	}
	if err := e.enter(m); err != nil {
		return err
	}
	err := plan.encodeHeld(e, v)
	e.depth--
	return err
}

// encodeHeld writes the value that an interface holds.
func (plan *Plan) encodeHeld(e *Encoder, v reflect.Value) error {
	t, start := v.Type(), len(e.buf)
	failure, isError := v.Interface().(error)
	if isError && v.Comparable() {
		if name, ok := sentinelName(e.Host, failure); ok {
			e.beyondCBOR("an error")
			e.byte(holdsSentinel)
			e.string(name)
			return nil
		}
	}
	e.byte(holdsTyped)
	if e.writeType(t, 0) {
		if !keepsTypeInCBOR(v) {
			e.beyondCBOR("the type of a value in an interface")
		}
		held := For(t)
		e.account(held.Survey())
		return held.encodeValue(e, v)
	}
	e.buf = e.buf[:start]
	if isError && reflect.TypeFor[error]().Implements(plan.typ) {
		return e.encodeError(failure)
	}
	return fmt.Errorf("the interface holds a %s, which is not registered: call raygo.RegisterType[%[1]s]() in an "+
		"init function, or tag the field `cbor:\"-\"` if the receiver does not need it", t)
}

func keepsTypeInCBOR(v reflect.Value) bool {
	switch v.Interface().(type) {
	case bool, int64, float64, string:
		return true
	case []byte, []any, map[string]any:
		return !v.IsNil()
	}
	return false
}

func sentinelName(host Host, err error) (string, bool) {
	for name, sentinel := range host.Sentinels() {
		if sentinel == err { //nolint:errorlint // this very error, not one that wraps it
			return name, true
		}
	}
	return "", false
}

func (plan *Plan) decodeInterface(d *decoder, p unsafe.Pointer) {
	holds := d.byte()
	if holds == holdsNil || !d.enter() {
		return
	}
	v := d.held(holds)
	d.depth--
	switch {
	case d.err != nil || !v.IsValid():
	case v.Type().Implements(plan.typ):
		plan.at(p).Set(v)
	default:
		d.check(fmt.Errorf("a %s is no %s in this build", v.Type(), plan.typ))
	}
}

// held reads the value that an interface holds.
func (d *decoder) held(holds byte) reflect.Value {
	switch holds {
	case holdsTyped:
		outer := d.lacksExtras
		d.lacksExtras = false // The name of the type tells.
		v := For(d.readType(0)).decodeValue(d)
		d.lacksExtras = outer
		return v
	case holdsSentinel:
		return reflect.ValueOf(d.sentinel())
	case holdsError:
		return reflect.ValueOf(d.sentError())
	case holdsUntyped:
		v, err := d.host.DecodeUntyped(d.bytes())
		d.check(err)
		return reflect.ValueOf(v)
	}
	d.check(errShort)
	return reflect.Value{}
}

func (d *decoder) sentinel() error {
	wanted := string(d.bytes())
	for name, sentinel := range d.host.Sentinels() {
		if name == wanted {
			return sentinel
		}
	}
	d.check(fmt.Errorf("this process has not registered the error %q: "+
		"call raygo.RegisterSentinel in a package-level variable", wanted))
	return nil
}
