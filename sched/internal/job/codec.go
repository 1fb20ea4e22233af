package job

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/bits"
	"reflect"
	"slices"
)

// An encoded entry is one byte for its kind, then its struct:
//
//	struct               a varint with a bit for each exported field that is not zero, then those fields
//	integer              a varint
//	string, slice, map   the length as a varint, then the elements; a map's in the order of its keys
//	array of bytes       the bytes
//	pointer              what it points to
//	bool                 nothing: its bit says all
//
// The coders are derived from the types, so a new field is in the log without further work. A reader
// refuses kinds and fields that it does not know, since it could not apply them as the owner did. So a
// new field needs a new version of Rules, or the tag `joblog:"-"` if the next owner can do without it.

// kinds are the types of entry by their byte. Logs on disk depend on the order: add at the end.
var kinds = []Entry{
	&Start{}, &Elect{}, &Share{}, &Define{}, &PeerLost{},
	&Join{}, &Leave{}, &Submit{}, &Put{}, &Borrow{}, &Release{}, &Want{}, &Cancel{},
	&StreamOpen{}, &StreamTaken{}, &StreamClose{}, &FetchLost{},
	&Give{}, &Yield{}, &End{}, &Reuse{}, &Stall{}, &Abort{}, &Overdue{},
	&Copy{}, &Drop{}, &Damage{}, &Name{}, &Replicate{}, &Remind{},
	&Progress{}, &Object{}, &Task{}, &stream{}, &lineage{}, &holds{}, &awaits{}, &childOf{},
	&Actor{}, &ProgramEnded{},
	&PlacementGroup{}, &PlaceBundles{}, &LoseBundles{}, &RemoveGroup{}, &SeeGroup{},
	&Undefine{}, &Resume{}, &resumableProc{},
	&Secure{}, &ProxyAttach{}, &visitingProc{},
}

// shapes has the encoding of each kind of entry, at its index in kinds. kindOf finds that index by the
// entry's type.
var shapes, kindOf = func() (all []*shape, byType map[reflect.Type]byte) {
	byType = map[reflect.Type]byte{}
	for i, e := range kinds {
		byType[reflect.TypeOf(e)] = byte(i)
		all = append(all, shapeOf(reflect.TypeOf(e).Elem()))
	}

	return all, byType
}()

// ErrBadLog says that bytes are no log that this version has written.
var ErrBadLog = errors.New("the job's log is damaged, or a newer version of raygo wrote it")

// Append adds an encoded entry to a log.
func Append(log []byte, e Entry) []byte {
	kind := kindOf[reflect.TypeOf(e)]
	return shapes[kind].write(append(log, kind), reflect.ValueOf(e).Elem())
}

// Replay applies the entries that Append has written, and drops their results. It does not keep log.
// After an error, which is an ErrBadLog, the state must be thrown away.
func (s *State) Replay(log []byte) (err error) {
	s.ChangeMode(replayed)
	s.quiet = true
	defer func() {
		s.quiet = false
		// The records of a snapshot can be well formed and yet contradict each other. They come from
		// another peer, which must not be able to end this one.
		if p := recover(); p != nil {
			err = fmt.Errorf("%w: its entries contradict each other: %v", ErrBadLog, p)
		}
	}()
	for r := (reader{rest: log}); len(r.rest) > 0; {
		at := len(log) - len(r.rest)
		e := r.entry()
		if r.bad {
			return fmt.Errorf("%w: the entry at byte %d cannot be read", ErrBadLog, at)
		}
		if start, ok := e.(*Start); ok && start.LaterRules >= Rules {
			return fmt.Errorf("%w: it needs version %d of the rules, and this release has %d",
				ErrBadLog, 1+uint64(start.LaterRules), Rules)
		}
		s.Apply(e, nil)
	}
	return nil
}

// shape is how values of one type are encoded.
type shape struct {
	typ reflect.Type

	// kind is that of typ, but Int64 or Uint64 for integers of any size. bytes says that typ is an
	// array or a slice of bytes.
	kind  reflect.Kind
	bytes bool

	// elem is the shape of the elements of a pointer, array, slice or map. fields are the encoded
	// fields of a struct.
	elem   *shape
	fields []*shape

	// index is the position of this field in its struct, if the shape is that of a field.
	index int
}

// shapeOf derives the encoding of a type. Of a struct it takes the exported fields, except
// interfaces and those tagged "-".
func shapeOf(t reflect.Type) *shape {
	sh := &shape{typ: t, kind: t.Kind()}
	switch zero := reflect.Zero(t); {
	case zero.CanInt():
		sh.kind = reflect.Int64
	case zero.CanUint():
		sh.kind = reflect.Uint64
	case sh.kind == reflect.Struct:
		for i := range t.NumField() {
			f := t.Field(i)
			omitted := f.Tag.Get("cbor") == "-" || f.Tag.Get("joblog") == "-"
			if f.IsExported() && f.Type.Kind() != reflect.Interface && !omitted {
				field := shapeOf(f.Type)
				field.index = i
				sh.fields = append(sh.fields, field)
			}
		}
	case sh.kind != reflect.Bool && sh.kind != reflect.String:
		sh.elem, sh.bytes = shapeOf(t.Elem()), t.Elem().Kind() == reflect.Uint8
	}
	return sh
}

func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// write appends v. A struct begins with a bit for each field that follows, and leaves zero fields
// out. So a bool needs no bytes of its own.
func (sh *shape) write(b []byte, v reflect.Value) []byte {
	switch sh.kind {
	case reflect.Int64:
		return binary.AppendUvarint(b, uint64(v.Int()))
	case reflect.Uint64:
		return binary.AppendUvarint(b, v.Uint())
	case reflect.String:
		return appendString(b, v.String())
	case reflect.Array:
		return append(b, v.Bytes()...)
	case reflect.Pointer:
		return sh.elem.write(b, v.Elem())
	case reflect.Slice:
		b = binary.AppendUvarint(b, uint64(v.Len()))
		if sh.bytes {
			return append(b, v.Bytes()...)
		}
		for i := range v.Len() {
			b = sh.elem.write(b, v.Index(i))
		}
	case reflect.Map:
		keys := v.MapKeys()
		slices.SortFunc(keys, func(a, b reflect.Value) int { return cmp.Compare(a.String(), b.String()) })
		b = binary.AppendUvarint(b, uint64(len(keys)))
		for _, k := range keys {
			b = sh.elem.write(appendString(b, k.String()), v.MapIndex(k))
		}
	case reflect.Struct:
		var set uint64
		for i, f := range sh.fields {
			if f.kind == reflect.Struct || !v.Field(f.index).IsZero() {
				set |= 1 << i
			}
		}
		for b = binary.AppendUvarint(b, set); set != 0; set &= set - 1 {
			f := sh.fields[bits.TrailingZeros64(set)]
			b = f.write(b, v.Field(f.index))
		}
	}
	return b
}

// reader decodes entries. After the first fault it is bad and reads only zeros.
type reader struct {
	rest []byte
	bad  bool

	// last is the last string that was read. It is used again if the next is equal, which saves an
	// allocation when a run of entries names the same peer.
	last string

	// spare has one reusable entry of each kind. That is enough, because the state keeps no entry.
	spare [64]reflect.Value
}

// entry decodes the next entry. The result is valid only until the next call.
func (r *reader) entry() Entry {
	kind := r.number(uint64(len(kinds) - 1))
	if !r.spare[kind].IsValid() {
		r.spare[kind] = reflect.New(shapes[kind].typ)
	}
	v := r.spare[kind]
	v.Elem().SetZero()
	r.read(shapes[kind], v.Elem())
	e, _ := v.Interface().(Entry)
	return e
}

// number reads a varint, which must not exceed most.
func (r *reader) number(most uint64) uint64 {
	n, size := binary.Uvarint(r.rest)
	if size <= 0 || n > most {
		r.rest, r.bad = nil, true
		return 0
	}
	r.rest = r.rest[size:]
	return n
}

// length reads the length of a string, slice or map. It must not exceed the bytes that are left, since
// every element takes at least one.
func (r *reader) length() int { return int(r.number(uint64(len(r.rest)))) }

func (r *reader) take(n int) (b []byte) {
	if n > len(r.rest) {
		r.rest, r.bad = nil, true
		return nil
	}
	b, r.rest = r.rest[:n], r.rest[n:]
	return b
}

func (r *reader) text() string {
	if b := r.take(r.length()); string(b) != r.last {
		r.last = string(b)
	}
	return r.last
}

// read is the reverse of shape.write. Malformed input sets r.bad.
func (r *reader) read(sh *shape, v reflect.Value) {
	switch sh.kind {
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int64:
		v.SetInt(int64(r.number(math.MaxUint64)))
	case reflect.Uint64:
		v.SetUint(r.number(math.MaxUint64))
	case reflect.String:
		v.SetString(r.text())
	case reflect.Array:
		copy(v.Bytes(), r.take(v.Len()))
	case reflect.Pointer:
		v.Set(reflect.New(sh.elem.typ))
		r.read(sh.elem, v.Elem())
	case reflect.Slice:
		n := r.length()
		if sh.bytes {
			v.SetBytes(append([]byte{}, r.take(n)...))
			return
		}
		v.Grow(1) // an empty slice is not nil
		for i := 0; i < n && !r.bad; i++ {
			v.Grow(1)
			v.SetLen(i + 1)
			r.read(sh.elem, v.Index(i))
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(sh.typ))
		for n := r.length(); n > 0 && !r.bad; n-- {
			key, elem := r.text(), reflect.New(sh.elem.typ).Elem()
			r.read(sh.elem, elem)
			v.SetMapIndex(reflect.ValueOf(key), elem)
		}
	case reflect.Struct:
		for set := r.number(1<<len(sh.fields) - 1); set != 0; set &= set - 1 {
			f := sh.fields[bits.TrailingZeros64(set)]
			r.read(f, v.Field(f.index))
		}
	}
}
