package ipc

import (
	"fmt"

	"github.com/raygo/raygo/internal/model"
)

// ValueKind says where a value's bytes are.
type ValueKind uint8

// The kinds of value; their layout is in the package comment.
const (
	ValueNone      ValueKind = 0 // no value yet; never on the wire
	ValueInline    ValueKind = 1
	ValueStored    ValueKind = 2
	ValueFailed    ValueKind = 3
	ValueComposite ValueKind = 4
	ValueElsewhere ValueKind = 5
)

// Format says how a value's bytes are to be read.
type Format = model.Format

// The formats of a value.
const (
	FormatCBOR = model.FormatCBOR
	FormatRaw  = model.FormatRaw
	FormatGo   = model.FormatGo
)

// Value is an outcome or an argument as it travels.
type Value struct {
	Kind   ValueKind
	Format Format

	// Bytes is the encoded value of a ValueInline. For a ValueFailed it is a model.Failure in CBOR,
	// and Code repeats that failure's code.
	Code  model.Code
	Bytes []byte

	// ID and Offset belong to a ValueStored: the object, and where its bytes begin in the job's
	// arena. Size is their length, which a ValueElsewhere has too.
	ID     model.ObjectID
	Offset uint64
	Size   uint64

	// Parts is how many results a ValueComposite stands for.
	Parts uint32

	// Away belongs to a ValueElsewhere, and says that only other machines have the bytes.
	Away bool
}

// awayBit is Value.Away in the byte of the format.
const awayBit = 0x80

// Append writes the value at the end of b.
func (v *Value) Append(b []byte) []byte {
	b = append(b, byte(v.Kind))
	switch v.Kind {
	case ValueInline:
		b = append(b, byte(v.Format))
		b = u32(b, uint32(len(v.Bytes)))
		b = append(b, v.Bytes...)
	case ValueStored:
		b = append(b, byte(v.Format))
		b = append(b, v.ID[:]...)
		b = u64(b, v.Offset)
		b = u64(b, v.Size)
	case ValueFailed:
		b = append(b, byte(v.Code))
		b = u32(b, uint32(len(v.Bytes)))
		b = append(b, v.Bytes...)
	case ValueComposite:
		b = u32(b, v.Parts)
	case ValueElsewhere:
		b = append(b, byte(v.Format)&^awayBit)
		if v.Away {
			b[len(b)-1] |= awayBit
		}
		b = u64(b, v.Size)
	default:
		panic(fmt.Sprintf("ipc: value of kind %d cannot be sent", v.Kind))
	}
	return b
}

// size is the number of bytes that Append writes.
func (v *Value) size() int {
	switch v.Kind {
	case ValueStored:
		return 2 + len(v.ID) + 8 + 8
	case ValueComposite:
		return 1 + 4
	case ValueElsewhere:
		return 2 + 8
	}
	return 2 + 4 + len(v.Bytes)
}

// value reads a Value, whose layout depends on its kind.
func (c *cursor) value() (v Value) {
	v.Kind = ValueKind(c.u8())
	switch v.Kind {
	case ValueInline:
		v.Format = Format(c.u8())
		v.Bytes = c.bytes()
	case ValueStored:
		v.Format = Format(c.u8())
		v.ID = c.object()
		v.Offset = c.u64()
		v.Size = c.u64()
		if c.err == nil && (v.Size > 1<<50 || v.Offset > 1<<50) {
			c.err = fmt.Errorf("%w: stored value at %d of %d bytes", ErrFrame, v.Offset, v.Size)
		}
	case ValueFailed:
		v.Code = model.Code(c.u8())
		v.Bytes = c.bytes()
	case ValueComposite:
		v.Parts = c.u32()
		if c.err == nil && v.Parts > model.MaxReturns {
			c.err = fmt.Errorf("%w: composite of %d parts, the limit is %d", ErrFrame, v.Parts, model.MaxReturns)
		}
	case ValueElsewhere:
		format := c.u8()
		v.Format, v.Away = Format(format&^awayBit), format&awayBit != 0
		v.Size = c.u64()
	default:
		if c.err == nil {
			c.err = fmt.Errorf("%w: value of unknown kind %d", ErrFrame, v.Kind)
		}
	}
	return v
}
