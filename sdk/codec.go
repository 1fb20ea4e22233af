package raygo

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"reflect"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/fxamacker/cbor/v2"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sdk/internal/govalue"
)

// The CBOR modes for values. Times keep their type and nanoseconds. Only the size of the input
// limits decoding.
var (
	encMode    = encModeOf(cbor.SortNone)
	sortedMode = encModeOf(cbor.SortBytewiseLexical)
	decMode    = must(decOptions(reflect.TypeFor[map[string]any]()).DecMode())
	decModeAny = must(decOptions(nil).DecMode())
)

func encModeOf(order cbor.SortMode) cbor.UserBufferEncMode {
	return must(cbor.EncOptions{
		Time: cbor.TimeRFC3339Nano, TimeTag: cbor.EncTagRequired, NilContainers: cbor.NilContainerAsNull, Sort: order,
	}.UserBufferEncMode())
}

func decOptions(mapType reflect.Type) cbor.DecOptions {
	return cbor.DecOptions{
		IntDec: cbor.IntDecConvertSignedOrBigInt, DefaultMapType: mapType,
		MaxArrayElements: math.MaxInt32, MaxMapPairs: math.MaxInt32, MaxNestedLevels: 2*maxDepth + 2,
		TimeTag: cbor.DecTagOptional, UTF8: cbor.UTF8DecodeInvalid,
	}
}

func must[M any](m M, err error) M {
	if err != nil {
		panic(err)
	}
	return m
}

// codec encodes and decodes the values of one type.
type codec struct {
	typ  reflect.Type
	plan *govalue.Plan
	// noCBOR says why the type has no form in CBOR, or is nil.
	noCBOR error

	// fast is the type's kind if it is a bool, a number or a string, which appendFast and readFast handle
	// without reflection. It is Invalid for any other type.
	fast reflect.Kind

	size uintptr // of the type

	// raw is the size of an element if the type is a slice that travels as raw memory, and otherwise 0.
	raw uintptr

	traits traits
	parts  []part // of a tuple
	stream bool   // a *Stream
	view   bool   // a View
	refs   bool   // a slice of Refs
	// isShared says that the codec is that of a Shared. All other fields then describe the type inside it, which
	// has the same memory.
	isShared bool

	// lastPushed says that the last value of this type that a Get waited for was small enough for the peer
	// to send it unasked. The next Get then expects the same, and saves its Want frame.
	lastPushed atomic.Bool
	// lastLarge says that the last value of this type that was encoded needed a large buffer.
	lastLarge atomic.Bool
}

// part is one field of a tuple.
type part struct {
	codec  *codec
	offset uintptr
}

var codecs sync.Map // reflect.Type to *codec

// recent has codecs by the address of their type. A look into codecs was a third of a Get whose
// value is at hand.
var recent [251]atomic.Pointer[codec]

func codecOf[T any]() *codec {
	t := reflect.TypeFor[T]()
	slot := &recent[reflect.ValueOf(t).Pointer()%uintptr(len(recent))]
	c := slot.Load()
	if c == nil || c.typ != t || c.isShared {
		c = codecFor(t)
		slot.Store(c)
	}
	return c
}

func codecFor(t reflect.Type) *codec {
	if c, ok := codecs.Load(t); ok {
		return c.(*codec)
	}
	c, _ := codecs.LoadOrStore(t, newCodec(t))
	return c.(*codec)
}

func newCodec(t reflect.Type) *codec {
	if isShared(t) {
		c := newCodec(t.Field(0).Type)
		c.isShared = true
		return c
	}
	c := &codec{typ: t, size: t.Size(), traits: traitsOf(t), plan: govalue.For(t), noCBOR: checkCBOR(t)}
	switch k := t.Kind(); {
	case isLinked(t):
		c.stream = k == reflect.Pointer && !encodesItself(t.Elem())
	case encodesItself(t) || govalue.HasCodec(t):
	case k >= reflect.Bool && k <= reflect.Uint64, k == reflect.Float32, k == reflect.Float64, k == reflect.String:
		c.fast = k
	case k == reflect.Slice:
		c.raw = rawSize(t.Elem())
		c.refs, c.view = isRef(t.Elem()), t.Implements(typeView)
	case isTuple(t):
		for i := range t.NumField() {
			f := t.Field(i)
			c.parts = append(c.parts, part{codecFor(f.Type), f.Offset})
		}
	}
	return c
}

// isRef reports whether t is a Ref, and not a type that embeds one.
func isRef(t reflect.Type) bool {
	return isLinked(t) && t.Kind() == reflect.Struct && t.NumField() == 2 &&
		t.Field(1).Type == reflect.TypeFor[*handle]()
}

// rawSize returns the size of t if slices of t travel as raw memory, else 0.
func rawSize(t reflect.Type) uintptr {
	if encodesItself(t) || govalue.HasCodec(t) || narrow(t) {
		return 0
	}
	switch t.Kind() {
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64,
		reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64,
		reflect.Float32, reflect.Float64:
		return t.Size()
	}
	return 0
}

// narrow reports whether t is an int or uint of 32 bits. As memory those always have 64 bits, so a
// 32-bit program sends slices of them in CBOR, and converts those that it receives.
func narrow(t reflect.Type) bool {
	return (t.Kind() == reflect.Int || t.Kind() == reflect.Uint) && t.Size() < 8
}

// decodeNarrow stores at p a slice of 32-bit int or uint, from raw memory with 64-bit elements.
func (c *codec) decodeNarrow(p unsafe.Pointer, b []byte) error {
	s, kind := reflect.MakeSlice(c.typ, len(b)/8, len(b)/8), c.typ.Elem().Kind()
	for i := range s.Len() {
		v := binary.NativeEndian.Uint64(b[8*i:])
		negative := kind == reflect.Int && int64(v) < 0
		if negative {
			v = ^v
		}
		if !storeInt(kind, s.Index(i).Addr().UnsafePointer(), negative, v) {
			return fmt.Errorf("decode %s: element %d overflows this machine's 32 bits; use %s64", c.typ, i, kind)
		}
	}
	reflect.NewAt(c.typ, p).Elem().Set(s)
	return nil
}

// sliceHeader is the memory layout of a slice.
type sliceHeader struct {
	data unsafe.Pointer
	len  int
	cap  int
}

// rawBytes is the memory of the slice at p.
func (c *codec) rawBytes(p unsafe.Pointer) []byte {
	h := (*sliceHeader)(p)
	return unsafe.Slice((*byte)(h.data), h.len*int(c.raw))
}

// isRaw reports whether the value at p travels as memory: a nil slice does not,
// so that it arrives as nil.
func (c *codec) isRaw(p unsafe.Pointer) bool {
	return c.raw > 0 && (*sliceHeader)(p).data != nil
}

// decode reads the value at p from b. It may point into b only with inPlace.
func (c *codec) decode(p unsafe.Pointer, f ipc.Format, b []byte, inPlace bool) (err error) {
	switch f {
	case ipc.FormatRaw:
		return c.decodeRaw(p, b, inPlace)
	case ipc.FormatGo:
		err = c.decodeGo(p, b, inPlace)
	case ipc.FormatCBOR:
		err = c.decodeCBOR(p, b)
	default:
		err = fmt.Errorf("the value has unknown format %d (Go cannot read what Python has pickled)", f)
	}
	if err != nil {
		return fmt.Errorf("decode %s: %w", c.typ, err)
	}
	return nil
}

// decodeGo reads Go's own encoding. RefOf lets a program ask for a value as another type, such as any. That is
// converted by way of CBOR, which matches fields by name.
func (c *codec) decodeGo(p unsafe.Pointer, b []byte, inPlace bool) error {
	err := c.plan.Decode(valueHost{}, b, p, inPlace)
	if !errors.Is(err, govalue.ErrOtherType) {
		return err
	}
	written := govalue.TypeOf(b)
	if cause := c.plan.Survey().NotInCBOR; written == nil && cause != nil {
		return fmt.Errorf("%w; %w", err, cause)
	}
	if written == nil {
		return err
	}
	v := reflect.New(written)
	if err := govalue.For(written).Decode(valueHost{}, b, v.UnsafePointer(), inPlace); err != nil {
		return err
	}
	var e encoder
	defer e.letGo()
	b, err = e.encodeCBOR(v.Interface())
	if err != nil {
		return err
	}
	return unmarshal(b, reflect.NewAt(c.typ, p))
}

// decodeCBOR reads CBOR, or a pair. Of a pair it takes the CBOR only if the writer's type has other fields.
func (c *codec) decodeCBOR(p unsafe.Pointer, b []byte) error {
	if c.fast != reflect.Invalid && readFast(b, c.fast, p) || c.refs && readRefs(b, (*[]Ref[any])(p)) {
		return nil
	}
	v := reflect.NewAt(c.typ, p)
	b, inGo := ipc.SplitPair(ipc.FormatCBOR, b)
	if inGo == nil {
		return unmarshal(b, v)
	}
	mismatch := c.plan.Decode(valueHost{}, inGo, p, false)
	if !errors.Is(mismatch, govalue.ErrOtherType) {
		return mismatch
	}
	if err := unmarshal(b, v); err != nil {
		return err
	}
	if err := c.plan.CheckReadFromCBOR(v.Elem()); err != nil {
		return fmt.Errorf("%w, since %w: read it as the type that it was written as", err, mismatch)
	}
	return nil
}

// unmarshal reads CBOR into what v points to.
func unmarshal(b []byte, v reflect.Value) (err error) {
	defer recoverMarshaler(&err)
	err = decMode.Unmarshal(b, v.Interface())
	if err != nil && traitsOf(v.Type()).deep {
		v.Elem().SetZero()
		err = decModeAny.Unmarshal(b, v.Interface()) // an any may hold a map with non-string keys
	}
	return err
}

// readRefs reads an array of refs without reflection. Refs of all types have one layout. It reports
// false for anything unusual, which the CBOR library then reads or refuses.
func readRefs(b []byte, to *[]Ref[any]) bool {
	major, n, at := readHead(b)
	b = b[at:]
	if at == 0 || major != cborArray || len(b)%refSize != 0 || n != uint64(len(b)/refSize) {
		return false
	}
	refs := make([]Ref[any], n)
	for i := range refs {
		if refs[i].UnmarshalCBOR(b[i*refSize:][:refSize]) != nil {
			return false
		}
	}
	*to = refs
	return true
}

// refSize is the length of a ref in CBOR: a head of two bytes, and the ID.
const refSize = 2 + len(model.ObjectID{})

// decodeRaw stores at p the slice whose memory is b. With inPlace it points into b, if that is
// aligned.
func (c *codec) decodeRaw(p unsafe.Pointer, b []byte, inPlace bool) error {
	if c.raw == 0 && c.typ.Kind() == reflect.Slice && narrow(c.typ.Elem()) && len(b)%8 == 0 {
		return c.decodeNarrow(p, b)
	}
	if c.raw == 0 || len(b)%int(c.raw) != 0 {
		return fmt.Errorf("decode %s: a raw slice of %d bytes does not fit that type", c.typ, len(b))
	}
	n := len(b) / int(c.raw)
	if inPlace && n > 0 && uintptr(unsafe.Pointer(&b[0]))%8 == 0 {
		*(*sliceHeader)(p) = sliceHeader{unsafe.Pointer(&b[0]), n, n}
		return nil
	}
	s := reflect.MakeSlice(c.typ, n, n)
	reflect.NewAt(c.typ, p).Elem().Set(s)
	copy(c.rawBytes(p), b)
	return nil
}
