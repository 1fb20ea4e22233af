package govalue

import (
	"encoding/binary"
	"reflect"
	"unsafe"
)

// flat is the layout of a type without pointers on a 64-bit machine. On such a machine its values are copied as
// they are. A 32-bit machine converts them number by number.
type flat struct {
	typ         reflect.Type
	size, align int
	// native says that this machine has the same layout, and padded that some bytes belong to no number.
	native, padded bool
	// parts has the fields of a struct, or the elements of an array as one part.
	parts []flatPart
}

type flatPart struct {
	*flat
	count int
	// offset is the part's place in the encoding, and inMemory its place on this machine.
	offset   int
	inMemory uintptr
}

// flatOf returns the layout of t, or nil if t has pointers, or parts that are not sent as they are.
func flatOf(t reflect.Type) *flat {
	if isSpecial(t) {
		return nil
	}
	f := &flat{typ: t, align: 1, native: true}
	switch kind := t.Kind(); {
	case kind == reflect.Int || kind == reflect.Uint:
		f.size, f.align = 8, 8
	case kind == reflect.Complex64 || kind == reflect.Complex128:
		f.size, f.align = int(t.Size()), int(t.Size())/2
	case kind <= reflect.Float64 && kind != reflect.Uintptr:
		f.size, f.align = int(t.Size()), int(t.Size())
	case kind == reflect.Array:
		elem := flatOf(t.Elem())
		if elem == nil {
			return nil
		}
		f.add(elem, t.Len(), 0)
	case kind == reflect.Struct:
		for field := range t.Fields() {
			part := flatOf(field.Type)
			if part == nil || isExcluded(&field) || isHidden(&field) {
				return nil
			}
			f.add(part, 1, field.Offset)
		}
		f.pad(f.align)
	default:
		return nil
	}
	f.native = f.native && f.size == int(t.Size())
	return f
}

func (f *flat) add(part *flat, count int, inMemory uintptr) {
	f.pad(part.align)
	f.parts = append(f.parts, flatPart{part, count, f.size, inMemory})
	f.native = f.native && part.native && f.size == int(inMemory)
	f.padded = f.padded || part.padded
	f.size += count * part.size
	f.align = max(f.align, part.align)
}

func (f *flat) pad(align int) {
	gap := -f.size & (align - 1)
	f.size += gap
	f.padded = f.padded || gap > 0
}

func (plan *Plan) useFlat(f *flat) {
	plan.encode = func(e *Encoder, p unsafe.Pointer) error {
		f.write(e, p, 1)
		return nil
	}
	plan.decode = func(d *decoder, p unsafe.Pointer) { f.read(d, d.take(f.size), p, 1) }
}

// write appends the n values at p.
func (f *flat) write(e *Encoder, p unsafe.Pointer, n int) {
	start := len(e.buf)
	if f.native {
		e.buf = append(e.buf, unsafe.Slice((*byte)(p), n*f.size)...)
		if f.padded && n > 0 {
			f.clearPadding(e.buf[start:], f.size)
		}
		return
	}
	e.buf = append(e.buf, make([]byte, n*f.size)...)
	f.eachRun(e.buf[start:], p, n, func(of *flat, b []byte, p unsafe.Pointer) {
		switch {
		case of.native:
			copy(b, unsafe.Slice((*byte)(p), len(b)))
		case of.typ.Kind() == reflect.Int:
			binary.LittleEndian.PutUint64(b, uint64(*(*int)(p)))
		default:
			binary.LittleEndian.PutUint64(b, uint64(*(*uint)(p)))
		}
	})
}

// read stores the n values in b at p.
func (f *flat) read(d *decoder, b []byte, p unsafe.Pointer, n int) {
	if f.native || len(b) == 0 {
		copy(unsafe.Slice((*byte)(p), len(b)), b)
		return
	}
	f.eachRun(b, p, n, func(of *flat, b []byte, p unsafe.Pointer) {
		switch {
		case of.native:
			copy(unsafe.Slice((*byte)(p), len(b)), b)
		case of.typ.Kind() == reflect.Int:
			storeInteger(d, (*int)(p), int64(binary.LittleEndian.Uint64(b)))
		default:
			storeInteger(d, (*uint)(p), int64(binary.LittleEndian.Uint64(b)))
		}
	})
}

// eachRun pairs the encoding b of n values with their memory at p. It visits what can be copied as it is, and
// each int and uint of 32 bits.
func (f *flat) eachRun(b []byte, p unsafe.Pointer, n int, visit func(*flat, []byte, unsafe.Pointer)) {
	if f.native && !f.padded {
		visit(f, b[:n*f.size], p)
		return
	}
	for i := range n {
		b, p := b[i*f.size:], unsafe.Add(p, uintptr(i)*f.typ.Size())
		if f.parts == nil {
			visit(f, b, p)
		}
		for _, part := range f.parts {
			part.eachRun(b[part.offset:], unsafe.Add(p, part.inMemory), part.count, visit)
		}
	}
}

// clearPadding zeroes the padding of the values that begin at each stride bytes of b. Padding may hold anything,
// and equal values must give equal bytes.
func (f *flat) clearPadding(b []byte, stride int) {
	end := 0
	for _, part := range f.parts {
		clearColumn(b, end, part.offset, stride)
		for i := 0; part.padded && i < part.count; i++ {
			part.clearPadding(b[part.offset+i*part.size:], stride)
		}
		end = part.offset + part.count*part.size
	}
	clearColumn(b, end, f.size, stride)
}

// clearColumn zeroes b[from:to], which is shorter than 8 bytes, and the same at each stride.
func clearColumn(b []byte, from, to, stride int) {
	if from == to {
		return
	}
	keep := ^uint64(0) << (8 * (to - from))
	at := from
	for ; at+8 <= len(b); at += stride {
		binary.LittleEndian.PutUint64(b[at:], binary.LittleEndian.Uint64(b[at:])&keep)
	}
	for ; at < len(b); at += stride {
		clear(b[at:][:to-from])
	}
}
