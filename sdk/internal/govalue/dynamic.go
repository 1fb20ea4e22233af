package govalue

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"unsafe"
)

// An interface begins with a byte that says what it holds.
const (
	holdsNil      = iota
	holdsTyped    // a type, as registry.go writes it, and a value
	holdsSentinel // the name of a registered error
	holdsError    // a sentError
	holdsUntyped  // bytes from Host.EncodeUntyped
)

// sentError stands for an error whose type is not registered.
type sentError struct {
	Text string
	// Wraps has the errors inside it, and Matches the sentinels that its method Is accepts.
	Wraps, Matches []error
}

func (e *sentError) Error() string        { return e.Text }
func (e *sentError) Is(target error) bool { return slices.Contains(e.Matches, target) }

// The two ways to wrap errors. errors.Unwrap knows only the first.
type (
	wrappingError struct{ *sentError }
	joinedError   struct{ *sentError }
)

func (e wrappingError) Unwrap() error { return e.Wraps[0] }
func (e joinedError) Unwrap() []error { return e.Wraps }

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
	switch {
	case isError && reflect.TypeFor[error]().Implements(plan.typ):
		return e.encodeError(failure)
	case plan.typ.NumMethod() > 0 || e.inOptional:
		return fmt.Errorf("the interface holds a %s, which is not registered: "+
			"call raygo.RegisterType[%[1]s]() in an init function, or raygo.RegisterCodec", t)
	}
	b, err := e.Host.EncodeUntyped(v.Interface())
	e.byte(holdsUntyped)
	e.bytes(b)
	e.vary(start, variesInOrder)
	e.warn(t, "a %s in an any loses its type, and arrives as plain maps, slices and numbers: "+
		"call raygo.RegisterType[%[1]s]() in an init function", t)
	return err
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

// encodeError writes the text of an error, and what errors.Is and errors.As would find in it.
func (e *Encoder) encodeError(failure error) error {
	var sent sentError
	t := reflect.TypeOf(failure)
	err := For(t).guard(func() error {
		sent = describeError(e.Host, failure)
		return nil
	})
	if err != nil {
		return err
	}
	if !slices.Contains([]string{"errors", "fmt", sdkPath, ownPath}, pointee(t).PkgPath()) {
		e.warn(t, "an error of type %s arrives as its text and the errors that it wraps: "+
			"to keep its type, call raygo.RegisterError[%[1]s]() in an init function", t)
	}
	e.beyondCBOR("an error")
	e.byte(holdsError)
	return For(reflect.TypeFor[sentError]()).encode(e, unsafe.Pointer(&sent))
}

func describeError(host Host, failure any) sentError {
	sent := sentError{Text: failure.(error).Error()}
	switch wrapper := failure.(type) {
	case interface{ Unwrap() error }:
		sent.Wraps = []error{wrapper.Unwrap()}
	case interface{ Unwrap() []error }:
		sent.Wraps = wrapper.Unwrap()
	}
	if matcher, ok := failure.(interface{ Is(error) bool }); ok {
		for _, sentinel := range host.Sentinels() {
			if matcher.Is(sentinel) {
				sent.Matches = append(sent.Matches, sentinel)
			}
		}
	}
	return sent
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
		return For(d.readType(0)).decodeValue(d)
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

func (d *decoder) sentError() error {
	sent := new(sentError)
	For(reflect.TypeFor[sentError]()).decode(d, unsafe.Pointer(sent))
	switch {
	case len(sent.Wraps) == 1:
		return wrappingError{sent}
	case len(sent.Wraps)+len(sent.Matches) > 0:
		return joinedError{sent}
	}
	return errors.New(sent.Text)
}
