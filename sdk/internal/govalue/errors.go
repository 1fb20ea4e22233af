package govalue

import (
	"bytes"
	"errors"
	"reflect"
	"slices"
	"strings"
	"unsafe"
)

// The receiver cannot make an error whose type is not registered. It gets a stand-in, which knows the name of the type
// and the encoded value. That is enough for errors.Is and errors.As, since their target supplies the type.

// maxErrorValue bounds the encoding of such an error. Of a larger one only the text is sent.
const maxErrorValue = 16 << 10

// ErrorIdentity is what a stand-in knows of the original error.
type ErrorIdentity struct {
	Text string
	// Type is empty for the errors of the packages errors and fmt, which are nothing but their text.
	Type string
	// Value is nil if the error cannot be sent.
	Value []byte
}

func errorTypeName(t reflect.Type) string {
	pkg := pointee(t).PkgPath()
	if pkg == "errors" || pkg == "fmt" {
		return ""
	}
	return pkg + " " + NameOf(t)
}

// IdentifyError describes an error, without those that it wraps.
func IdentifyError(host Host, err error) ErrorIdentity { return identifyError(host, err, true) }

func identifyError(host Host, err error, withValue bool) ErrorIdentity {
	if received, ok := err.(interface{ identity() ErrorIdentity }); ok {
		id := received.identity()
		if !withValue {
			id.Value = nil
		}
		return id
	}
	t := reflect.TypeOf(err)
	id := ErrorIdentity{Text: err.Error(), Type: errorTypeName(t)}
	if id.Type == "" || !withValue {
		return id
	}
	held := reflect.New(t)
	held.Elem().Set(reflect.ValueOf(err))
	e := Encoder{Host: withoutLinks{host}, inError: true}
	if b, failure := e.Append(nil, For(t), held.UnsafePointer()); failure == nil && len(b) <= maxErrorValue {
		id.Value = b
	}
	return id
}

// withoutLinks refuses refs, since nothing would keep their objects until errors.As decodes them.
type withoutLinks struct{ Host }

func (withoutLinks) EncodeLink(any) ([]byte, error) { return nil, errors.ErrUnsupported }

// StandIn returns an error in which errors.Is and errors.As find the original.
func (id ErrorIdentity) StandIn(host Host) error { return &standInError{id: id, host: host} }

type standInError struct {
	id   ErrorIdentity
	host Host
	// matches has the sentinels that the original's method Is accepts.
	matches []error
}

func (e *standInError) Error() string           { return e.id.Text }
func (e *standInError) identity() ErrorIdentity { return e.id }

// Is takes an error with the original's type, text and value for the original. A registered sentinel would have
// arrived as itself.
func (e *standInError) Is(target error) bool {
	v := reflect.ValueOf(target)
	if !v.IsValid() || v.Kind() == reflect.Pointer && v.IsNil() {
		return false
	}
	if v.Comparable() {
		if _, isRegistered := sentinelName(e.host, target); isRegistered {
			return slices.Contains(e.matches, target)
		}
	}
	if original, ok := e.restore(v.Type()); ok {
		if matcher, ok := reflect.TypeAssert[interface{ Is(error) bool }](original); ok && matcher.Is(target) {
			return true
		}
	}
	if errorTypeName(v.Type()) != e.id.Type {
		return false
	}
	id := identifyError(e.host, target, e.id.Value != nil)
	return id.Text == e.id.Text && bytes.Equal(id.Value, e.id.Value)
}

// As decodes the original, if target points to its type.
func (e *standInError) As(target any) bool {
	to := reflect.ValueOf(target).Elem()
	original, ok := e.restore(to.Type())
	if ok {
		to.Set(original)
	}
	return ok
}

func (e *standInError) restore(t reflect.Type) (reflect.Value, bool) {
	if e.id.Value == nil || errorTypeName(t) != e.id.Type {
		return reflect.Value{}, false
	}
	held := reflect.New(t)
	return held.Elem(), For(t).Decode(e.host, e.id.Value, held.UnsafePointer(), false) == nil
}

// The two ways to wrap errors. errors.Unwrap knows only the first.
type (
	wrappingError struct {
		*standInError
		inner error
	}
	joinedError struct {
		*standInError
		inner []error
	}
)

func (e *wrappingError) Unwrap() error { return e.inner }
func (e *joinedError) Unwrap() []error { return e.inner }

// sentError is how an interface holds an error whose type is not registered.
type sentError struct {
	Text string
	// Wraps has the errors inside it, and Matches the sentinels that its method Is accepts. If the error has a Type, a
	// last match follows whose text is that, a zero byte and the Value. The SDKs of stored jobs pass over it.
	Wraps, Matches []error
}

// MatchedSentinels returns the registered sentinels that an error's method Is accepts.
func MatchedSentinels(host Host, err error) (matched []error) {
	if matcher, ok := err.(interface{ Is(error) bool }); ok {
		for _, sentinel := range host.Sentinels() {
			if matcher.Is(sentinel) {
				matched = append(matched, sentinel)
			}
		}
	}
	return matched
}

// encodeError writes the text of an error, and what errors.Is and errors.As would find in it.
func (e *Encoder) encodeError(failure error) error {
	var sent sentError
	err := For(reflect.TypeOf(failure)).guard(func() error {
		sent = e.describeError(failure)
		return nil
	})
	if err != nil {
		return err
	}
	e.beyondCBOR("an error")
	e.byte(holdsError)
	return For(reflect.TypeFor[sentError]()).encode(e, unsafe.Pointer(&sent))
}

func (e *Encoder) describeError(failure error) sentError {
	// An error inside the value of another is also among its Wraps. Two values for it would double with each level.
	id := identifyError(e.Host, failure, !e.inError && !e.isCanonical)
	e.Varies = e.Varies || id.Value != nil
	sent := sentError{Text: id.Text, Matches: MatchedSentinels(e.Host, failure)}
	switch wrapper := any(failure).(type) {
	case interface{ Unwrap() error }:
		sent.Wraps = []error{wrapper.Unwrap()}
	case interface{ Unwrap() []error }:
		sent.Wraps = wrapper.Unwrap()
	}
	if id.Type != "" {
		sent.Matches = append(sent.Matches, errors.New(id.Type+"\x00"+string(id.Value)))
	}
	return sent
}

func (d *decoder) sentError() error {
	var sent sentError
	For(reflect.TypeFor[sentError]()).decode(d, unsafe.Pointer(&sent))
	e := &standInError{id: ErrorIdentity{Text: sent.Text}, host: d.host, matches: sent.Matches}
	if n := len(sent.Matches); n > 0 {
		if last, ok := any(sent.Matches[n-1]).(*standInError); ok {
			name, value, _ := strings.Cut(last.id.Text, "\x00")
			e.id.Type, e.matches = name, sent.Matches[:n-1]
			if value != "" {
				e.id.Value = []byte(value)
			}
		}
	}
	switch len(sent.Wraps) {
	case 0:
		return e
	case 1:
		return &wrappingError{e, sent.Wraps[0]}
	}
	return &joinedError{e, sent.Wraps}
}
