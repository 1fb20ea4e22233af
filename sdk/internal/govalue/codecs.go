package govalue

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"runtime"
	"slices"
	"sync"
	"unsafe"

	"github.com/fxamacker/cbor/v2"
)

// codec sends a value as one of another type.
type codec struct {
	name string
	sent reflect.Type
	// asInCBOR says that the CBOR library keeps such a value just as well.
	asInCBOR bool
	// encode returns the address of what is sent for the value at p. decode does the reverse.
	encode func(p unsafe.Pointer) (sent unsafe.Pointer, err error)
	decode func(sent, p unsafe.Pointer) error
	// verify checks that decode restores the value at p from what is sent. It is nil if the codec is trusted.
	verify func(p, sent unsafe.Pointer) error
}

var codecs sync.Map // reflect.Type to the *codec that was registered for it

// RegisterCodec has values of type T sent as what encode makes of them. It fails if T has a plan already.
func RegisterCodec[T, S any](encode func(T) (S, error), decode func(S) (T, error)) error {
	t := reflect.TypeFor[T]()
	planning.Lock()
	_, isPlanned := plans.Load(t)
	if !isPlanned {
		codecs.Store(t, newCodec(encode, decode))
	}
	planning.Unlock()
	if isPlanned {
		return fmt.Errorf("%s has a codec or is in use already: register its codec once, "+
			"as `var _ = raygo.RegisterCodec(encode, decode)` above the functions that use it", t)
	}
	return Register(t)
}

func newCodec[T, S any](encode func(T) (S, error), decode func(S) (T, error)) *codec {
	return &codec{
		name: "codec", sent: reflect.TypeFor[S](),
		encode: func(p unsafe.Pointer) (unsafe.Pointer, error) {
			sent, err := encode(*(*T)(p))
			return unsafe.Pointer(&sent), err
		},
		decode: func(sent, p unsafe.Pointer) (err error) {
			*(*T)(p), err = decode(*(*S)(sent))
			return err
		},
	}
}

// HasCodec reports whether a codec was registered for t.
func HasCodec(t reflect.Type) bool {
	_, ok := codecs.Load(t)
	return ok
}

// codecOf returns the codec that was registered for t, or one that calls t's own methods, or nil.
func codecOf(t reflect.Type) *codec {
	if c, ok := codecs.Load(t); ok {
		return c.(*codec)
	}
	if c := standardCodec(t); c != nil {
		return c
	}
	if IsLink(t) || isTime(t) || t.Name() == "" {
		return nil
	}
	var visible, hidden int
	if t.Kind() == reflect.Struct {
		visible, hidden = countFields(t)
	}
	// Methods for gob and for text are used only where the fields would not do. Text is often a summary.
	switch opaque := visible == 0 && hidden > 0; {
	case declares[cborMethods](t):
		return byMethods(t, "CBOR", true, cborMethods.MarshalCBOR, cborMethods.UnmarshalCBOR)
	case declares[binaryMethods](t):
		return byMethods(t, "binary", true, binaryMethods.MarshalBinary, binaryMethods.UnmarshalBinary)
	case hidden > 0 && isProtobuf(t):
		return byMethods(t, "protobuf", false, marshalProtobuf, unmarshalProtobuf)
	case hidden > 0 && declares[gobMethods](t):
		return byMethods(t, "gob", t == reflect.TypeFor[big.Int](), gobMethods.GobEncode, gobMethods.GobDecode)
	case opaque && declares[textMethods](t):
		return verified(t, byMethods(t, "text", false, textMethods.MarshalText, textMethods.UnmarshalText))
	case opaque && declares[jsonMethods](t):
		return verified(t, byMethods(t, "JSON", false, jsonMethods.MarshalJSON, jsonMethods.UnmarshalJSON))
	}
	return nil
}

// The pairs of methods by which a type can encode itself.
type (
	cborMethods interface {
		cbor.Marshaler
		cbor.Unmarshaler
	}
	binaryMethods interface {
		encoding.BinaryMarshaler
		encoding.BinaryUnmarshaler
	}
	gobMethods interface {
		GobEncode() ([]byte, error)
		GobDecode([]byte) error
	}
	textMethods interface {
		encoding.TextMarshaler
		encoding.TextUnmarshaler
	}
	jsonMethods interface {
		json.Marshaler
		json.Unmarshaler
	}
)

func byMethods[M any](
	t reflect.Type, name string, asInCBOR bool, marshal func(M) ([]byte, error), unmarshal func(M, []byte) error,
) *codec {
	return &codec{
		name: name, sent: reflect.TypeFor[[]byte](), asInCBOR: asInCBOR,
		encode: func(p unsafe.Pointer) (unsafe.Pointer, error) {
			b, err := marshal(reflect.NewAt(t, p).Interface().(M))
			return unsafe.Pointer(&b), err
		},
		decode: func(sent, p unsafe.Pointer) error {
			return unmarshal(reflect.NewAt(t, p).Interface().(M), *(*[]byte)(sent))
		},
	}
}

func has[M any](t reflect.Type) bool {
	return t.Implements(reflect.TypeFor[M]()) || reflect.PointerTo(t).Implements(reflect.TypeFor[M]())
}

// hasCBORMethod reports whether the CBOR library would call a method of t, be it one of an embedded field.
func hasCBORMethod(t reflect.Type) bool {
	return has[cbor.Marshaler](t) || has[cbor.Unmarshaler](t) ||
		has[encoding.BinaryMarshaler](t) || has[encoding.BinaryUnmarshaler](t)
}

// declares reports whether *t has the methods M, and not just from an embedded field. Those would know nothing
// of the other fields.
func declares[M any](t reflect.Type) bool {
	if !reflect.PointerTo(t).Implements(reflect.TypeFor[M]()) {
		return false
	}
	embeds := false
	for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
		embeds = embeds || t.Field(i).Anonymous && has[M](t.Field(i).Type)
	}
	return !embeds || overrides[M](t) || overrides[M](reflect.PointerTo(t))
}

// overrides reports whether one of the methods M of t is in the program's source. Package reflect does not tell,
// but a promoted method is a wrapper that the compiler has generated. The names are constants, because the linker
// would otherwise keep every method of the program.
func overrides[M any](t reflect.Type) bool {
	inSource := func(m reflect.Method, exists bool) bool {
		if !exists {
			return false
		}
		entry := m.Func.Pointer()
		file, _ := runtime.FuncForPC(entry).FileLine(entry)
		return file != "<autogenerated>"
	}
	switch any((*M)(nil)).(type) {
	case *cborMethods:
		return inSource(t.MethodByName("MarshalCBOR")) || inSource(t.MethodByName("UnmarshalCBOR"))
	case *binaryMethods:
		return inSource(t.MethodByName("MarshalBinary")) || inSource(t.MethodByName("UnmarshalBinary"))
	default: // The methods for text are used only in structs that embed nothing.
		return inSource(t.MethodByName("GobEncode")) || inSource(t.MethodByName("GobDecode"))
	}
}

// hasLock reports whether a type has a mutex that the package pkg could take, by default its own.
// That of an os.File is not one.
func hasLock(t reflect.Type, pkg string, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Array, reflect.Slice, reflect.Map:
		return hasLock(t.Elem(), pkg, seen)
	case reflect.Struct:
		pkg = cmp.Or(pkg, t.PkgPath())
		for f := range t.Fields() {
			if (f.IsExported() || f.PkgPath == pkg) && hasLock(f.Type, pkg, seen) {
				return true
			}
		}
	}
	return t == reflect.TypeFor[sync.Mutex]() || t == reflect.TypeFor[sync.RWMutex]()
}

// showsContainer reports whether the CBOR library would read a map, a slice or an interface of a t. A write to one of
// those can crash its reader. A type without them, such as a handle that is sent as its path, is not worth the effects
// that its decoder may have.
func showsContainer(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Array:
		return showsContainer(t.Elem(), seen)
	case reflect.Struct:
		marshals := reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.BinaryMarshaler]())
		readsAll := marshals && t.PkgPath() != "time"
		return slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
			return (f.IsExported() || readsAll) && showsContainer(f.Type, seen)
		})
	}
	return t.Kind() == reflect.Map || t.Kind() == reflect.Slice || t.Kind() == reflect.Interface
}

func (plan *Plan) useCodec(c *codec) {
	plan.name, plan.beyondCBOR = c.name+" "+StableArguments(plan.typ.Name()), !c.asInCBOR
	skipsNil := canBeNil(plan.typ) && !c.asInCBOR
	varies := c.variationOf(plan.typ)
	// The mutex in a protobuf message only keeps it from being copied.
	plan.isMessage = c.name == "protobuf"
	plan.isLocked = !c.asInCBOR && !plan.isMessage && hasLock(plan.typ, "", map[reflect.Type]bool{}) &&
		showsContainer(plan.typ, map[reflect.Type]bool{})
	plan.encode = func(e *Encoder, p unsafe.Pointer) error {
		if skipsNil && plan.at(p).IsNil() {
			e.byte(0)
			return nil
		}
		e.byte(1)
		m := mark{plan: plan}
		if plan.typ.Kind() == reflect.Pointer {
			m.target = *(*unsafe.Pointer)(p)
		}
		if err := e.enter(m); err != nil {
			return err
		}
		var sent unsafe.Pointer
		err := plan.guard(func() (err error) {
			sent, err = c.encode(p)
			if err == nil && c.verify != nil {
				err = c.verify(p, sent)
			}
			return err
		})
		if err == nil {
			start := len(e.buf)
			err = plan.elem.encode(e, sent)
			e.vary(start, varies)
			if varies != variesNever {
				e.Unsteady = plan.typ.String()
			}
		}
		e.depth--
		return err
	}
	plan.decode = func(d *decoder, p unsafe.Pointer) {
		if d.byte() == 0 || !d.enter() {
			return
		}
		sent := plan.elem.decodeValue(d).Addr().UnsafePointer()
		if d.err == nil {
			d.check(plan.guard(func() error { return c.decode(sent, p) }))
		}
		d.depth--
	}
}

// guard calls a type's own code. A panic there fails the value, and not the worker.
func (plan *Plan) guard(call func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("the codec of %s has panicked: %v", plan.typ, p)
		}
	}()
	return call()
}
