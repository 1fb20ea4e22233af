package raygo

import (
	"fmt"
	"iter"
	"reflect"
	"time"

	"github.com/fxamacker/cbor/v2"

	"github.com/raygo/raygo/sdk/internal/govalue"
)

// RegisterType lets values of type T or *T travel in an interface, such as any or image.Image. Types that occur
// in the parameters or results of a remote function are registered already.
//
// Call it from init. It panics if T cannot be sent.
func RegisterType[T any]() {
	if err := govalue.Register(reflect.TypeFor[T]()); err != nil {
		panic(fmt.Sprintf("raygo: %s: RegisterType: %v", callerLine(), err))
	}
}

// RegisterCodec has values of type T travel between Go processes as what encode makes of them. Use it for a type
// of another package that cannot be sent as it is. S can be any type that can be sent. T may be a pointer
// or an interface; nil then arrives as nil, without a call of either function.
//
// Call it before any remote function with that type is registered, or it panics. Its result means nothing, and
// lets it stand above those functions:
//
//	var _ = raygo.RegisterCodec(encodeSet, decodeSet)
func RegisterCodec[T, S any](encode func(T) (S, error), decode func(S) (T, error)) struct{} {
	if encode == nil || decode == nil {
		panic(fmt.Sprintf("raygo: %s: RegisterCodec: a function is nil", callerLine()))
	}
	if err := govalue.RegisterCodec(encode, decode); err != nil {
		panic(fmt.Sprintf("raygo: %s: RegisterCodec: %v", callerLine(), err))
	}
	return struct{}{}
}

// RegisterZone has times in that zone arrive with the *time.Location that it returns. Go compares zones by their
// address, so this makes them equal to the program's own times, by == and as keys of maps:
//
//	var tokyo = raygo.RegisterZone(time.FixedZone("JST", 9*3600))
//
// Call it in a package-level variable, so that every process does. time.UTC and time.Local need no registration.
func RegisterZone(zone *time.Location) *time.Location {
	if zone == nil {
		panic(fmt.Sprintf("raygo: %s: RegisterZone: the zone is nil", callerLine()))
	}
	return govalue.RegisterZone(zone)
}

// valueHost is the part of a govalue.Host that needs no state.
type valueHost struct{}

// valueHints prints the hints about values. They belong to the process, since Local has no session.
var valueHints hints

// Warn prints a text once.
func (valueHost) Warn(text string) {
	valueHints.mu.Lock()
	defer valueHints.mu.Unlock()
	if !valueHints.told[text] && len(valueHints.told) < maxValueHints {
		valueHints.tell(text, "%s", text)
	}
	if len(valueHints.told) == maxValueHints {
		valueHints.tell("enough", "further warnings about values are not shown")
	}
}

const maxValueHints = 1000

// DecodeLink reads what encoder.EncodeLink wrote.
func (valueHost) DecodeLink(b []byte, link any) error {
	ref, ok := link.(cbor.Unmarshaler)
	if !ok {
		return errNestedStream
	}
	return ref.UnmarshalCBOR(b)
}

// DecodeUntyped reads CBOR as plain maps, slices and numbers.
func (valueHost) DecodeUntyped(b []byte) (v any, err error) {
	err = unmarshal(b, reflect.ValueOf(&v))
	return v, err
}

// Sentinels yields the errors of RegisterSentinel.
func (valueHost) Sentinels() iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for _, k := range registeredCauses() {
			if k.sentinel != nil && !yield(k.name, k.sentinel) {
				return
			}
		}
	}
}
