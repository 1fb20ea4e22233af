package govalue

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/crc32"
	"math"
	"reflect"
	"slices"
	"time"
	"unsafe"
)

// alignFrom is the size from which the elements of a flat slice are aligned, so that they can be used in place.
const alignFrom = 4 << 10

// elementRoom is how many bytes are reserved before each element of a container.
const elementRoom = 256

type sliceHeader struct {
	data     unsafe.Pointer
	len, cap int
}

func (plan *Plan) encodePointer(e *Encoder, p unsafe.Pointer) error {
	target := *(*unsafe.Pointer)(p)
	if target == nil {
		e.byte(0)
		return nil
	}
	e.byte(1)
	if err := e.enter(mark{plan, target, 0}); err != nil {
		return err
	}
	elem := plan.elem
	// A value with its own encoder is beyond CBOR already, and may guard its fields, as a protobuf message does.
	if e.BeyondCBOR == "" && (elem.name != "" || canBeNil(elem.typ)) && elem.at(target).IsZero() {
		e.beyondCBOR("a pointer to an empty value")
	}
	err := elem.encode(e, target)
	e.depth--
	return err
}

func canBeNil(t reflect.Type) bool { return t.Kind() >= reflect.Chan && t.Kind() <= reflect.Slice }

func (plan *Plan) decodePointer(d *decoder, p unsafe.Pointer) {
	if d.byte() == 0 || !d.enter() {
		return
	}
	target := reflect.New(plan.elem.typ).UnsafePointer()
	*(*unsafe.Pointer)(p) = target
	plan.elem.decode(d, target)
	d.depth--
}

func (plan *Plan) useArray() {
	if f := flatOf(plan.typ); f != nil {
		plan.useFlat(f)
		return
	}
	n := plan.typ.Len()
	plan.encode = func(e *Encoder, p unsafe.Pointer) error {
		e.byte(0) // What is not flat takes at least a byte, which bounds the length of a slice of it.
		return plan.elem.encodeMany(e, p, n)
	}
	plan.decode = func(d *decoder, p unsafe.Pointer) {
		d.byte()
		plan.elem.decodeMany(d, p, n)
	}
}

func (plan *Plan) encodeMany(e *Encoder, p unsafe.Pointer, n int) error {
	size := plan.typ.Size()
	for i := range n {
		e.reserve(elementRoom)
		if err := plan.encode(e, unsafe.Add(p, uintptr(i)*size)); err != nil {
			return within(fmt.Sprintf("[%d]", i), err)
		}
	}
	return nil
}

func (plan *Plan) decodeMany(d *decoder, p unsafe.Pointer, n int) {
	size := plan.typ.Size()
	for i := 0; i < n && d.err == nil; i++ {
		plan.decode(d, unsafe.Add(p, uintptr(i)*size))
	}
}

func (plan *Plan) useSlice() {
	f := flatOf(plan.typ.Elem())
	if f == nil {
		plan.encode, plan.decode = plan.encodeSlice, plan.decodeSlice
		return
	}
	plan.encode, plan.decode = f.encodeSlice, f.decodeSlice
}

func (plan *Plan) encodeSlice(e *Encoder, p unsafe.Pointer) error {
	s := (*sliceHeader)(p)
	if s.data == nil {
		e.count(0)
		return nil
	}
	e.count(s.len + 1)
	if err := e.enter(mark{plan, s.data, s.len}); err != nil {
		return err
	}
	err := plan.elem.encodeMany(e, s.data, s.len)
	e.depth--
	return err
}

func (plan *Plan) decodeSlice(d *decoder, p unsafe.Pointer) {
	n := d.count(len(d.rest)) - 1
	if n < 0 || !d.enter() {
		return
	}
	data := reflect.MakeSlice(plan.typ, n, n).UnsafePointer()
	*(*sliceHeader)(p) = sliceHeader{data, n, n}
	plan.elem.decodeMany(d, data, n)
	d.depth--
}

func (f *flat) encodeSlice(e *Encoder, p unsafe.Pointer) error {
	s := (*sliceHeader)(p)
	if s.data == nil {
		e.count(0)
		return nil
	}
	e.count(s.len + 1)
	size := s.len * f.size
	if size >= alignFrom {
		gap := (e.start - len(e.buf) - 1) & 7
		if e.inMap {
			gap = 0
		}
		e.bytes(make([]byte, gap, 7))
	}
	if size < len(e.buf) { // For a larger one, append allocates just enough and does not clear it first.
		e.reserve(size)
	}
	f.write(e, s.data, s.len)
	return nil
}

func (f *flat) decodeSlice(d *decoder, p unsafe.Pointer) {
	limit := math.MaxInt
	if f.size > 0 {
		limit = len(d.rest)/f.size + 1
	}
	n := d.count(limit) - 1
	if n < 0 {
		return
	}
	if n*f.size >= alignFrom {
		d.bytes()
	}
	b := d.take(n * f.size)
	var data unsafe.Pointer
	if f.native && len(b) > 0 {
		if d.shareFrom == 0 || len(b) < d.shareFrom || !f.isAligned(b) {
			b = bytes.Clone(b) // It does not clear the new memory first.
		}
		if f.isAligned(b) {
			data = unsafe.Pointer(&b[0])
		}
	}
	if data == nil {
		data = unsafe.Pointer(unsafe.SliceData(make([]uint64, (uintptr(n)*f.typ.Size()+7)/8)))
		f.read(d, b, data, n)
	}
	*(*sliceHeader)(p) = sliceHeader{data, n, n}
}

func (f *flat) isAligned(b []byte) bool {
	return uintptr(unsafe.Pointer(&b[0]))&uintptr(f.align-1) == 0
}

// mapEntry locates a key with its element among the bytes of their map.
type mapEntry struct {
	keyHash  uint32
	from, to int
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (plan *Plan) encodeMap(e *Encoder, p unsafe.Pointer) error {
	m := plan.at(p)
	if m.IsNil() {
		e.count(0)
		return nil
	}
	e.count(m.Len() + 1)
	if err := e.enter(mark{plan, m.UnsafePointer(), 0}); err != nil {
		return err
	}
	var entries []mapEntry
	if m.Len() > 1 {
		entries = make([]mapEntry, 0, m.Len())
	}
	start, wasInMap := len(e.buf), e.inMap
	e.inMap = true
	key, elem := reflect.New(plan.key.typ), reflect.New(plan.elem.typ)
	for it := m.MapRange(); it.Next(); {
		key.Elem().SetIterKey(it)
		elem.Elem().SetIterValue(it)
		e.reserve(elementRoom)
		from := len(e.buf)
		if err := plan.key.encode(e, key.UnsafePointer()); err != nil {
			return within(" (key)", err)
		}
		keyEnd := len(e.buf)
		if err := plan.elem.encode(e, elem.UnsafePointer()); err != nil {
			return within(keyStep(key.Elem()), err)
		}
		if entries != nil {
			hash := crc32.Checksum(e.buf[from:keyEnd], castagnoli)
			entries = append(entries, mapEntry{hash, from - start, len(e.buf) - start})
		}
	}
	if entries != nil {
		sortEntries(e.buf[start:], entries)
	}
	e.inMap = wasInMap
	e.depth--
	return nil
}

func keyStep(key reflect.Value) string {
	if isScalar(key.Type()) {
		return fmt.Sprintf("[%#v]", key)
	}
	return " (value)"
}

// sortEntries puts the entries in b into an order that depends only on their bytes. Comparing hashes first
// spares most looks at those.
func sortEntries(b []byte, entries []mapEntry) {
	unsorted := bytes.Clone(b)
	slices.SortFunc(entries, func(x, y mapEntry) int {
		if x.keyHash != y.keyHash {
			return cmp.Compare(x.keyHash, y.keyHash)
		}
		return bytes.Compare(unsorted[x.from:x.to], unsorted[y.from:y.to])
	})
	for _, entry := range entries {
		b = b[copy(b, unsorted[entry.from:entry.to]):]
	}
}

func (plan *Plan) decodeMap(d *decoder, p unsafe.Pointer) {
	n := d.count(len(d.rest)+1) - 1
	if n < 0 || !d.enter() {
		return
	}
	m := reflect.MakeMapWithSize(plan.typ, n)
	plan.at(p).Set(m)
	key, elem := reflect.New(plan.key.typ), reflect.New(plan.elem.typ)
	alwaysComparable := isScalar(plan.key.typ)
	var foreignKey *time.Location
	for i := 0; i < n && d.err == nil; i++ {
		key.Elem().SetZero()
		elem.Elem().SetZero()
		before := d.foreignTimes
		plan.key.decode(d, key.UnsafePointer())
		if d.foreignTimes > before {
			foreignKey = d.zone.location
		}
		plan.elem.decode(d, elem.UnsafePointer())
		if !alwaysComparable && !key.Elem().Comparable() {
			d.check(fmt.Errorf("a key of a %s has lost its type: call raygo.RegisterType for that", plan.typ))
			return
		}
		m.SetMapIndex(key.Elem(), elem.Elem())
	}
	if m.Len() < n {
		d.check(fmt.Errorf("a %s would lose %d of its %d entries, because their keys differ only in what is not "+
			"sent, such as a field that a tag leaves out, a time's monotonic reading or the address of its zone: "+
			"use other keys, such as t.UTC() for a time", plan.typ, n-m.Len(), n))
	}
	if foreignKey != nil {
		d.check(fmt.Errorf("the keys of a %s have times in the zone %q, and would not equal those that this process "+
			"makes: use t.UTC() as the key, or `var zone = raygo.RegisterZone(…)`", plan.typ, foreignKey))
	}
	d.depth--
}
