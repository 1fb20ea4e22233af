package govalue

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"unsafe"
)

// field is a field of a struct that no tag excludes.
type field struct {
	name   string
	offset uintptr
	// plan is nil if the field is not sent. omitted then says why.
	plan    *Plan
	omitted string
	// optional marks a field that releases up to 0.4.0 left out: it is tagged json:"-", or stands beside an
	// embedded marshaler. Programs keep channels and clients there, so what cannot be sent gives only a warning.
	optional bool
}

func tagName(tag string) string {
	name, _, _ := strings.Cut(tag, ",")
	return name
}

// cborTag is the tag by which CBOR treats a field.
func cborTag(f *reflect.StructField) string { return cmp.Or(f.Tag.Get("cbor"), f.Tag.Get("json")) }

func isHidden(f *reflect.StructField) bool { return !f.IsExported() && !f.Anonymous }

// isExcluded reports whether a field is left out on purpose.
func isExcluded(f *reflect.StructField) bool {
	if isHidden(f) {
		return f.Name == "_" || tagName(cborTag(f)) == "-" || f.Tag.Get("raygo") == "-"
	}
	return f.Tag.Get("cbor") == "-"
}

func countFields(t reflect.Type) (visible, hidden int) {
	for f := range t.Fields() {
		switch {
		case isExcluded(&f):
		case isHidden(&f):
			hidden++
		default:
			visible++
		}
	}
	return visible, hidden
}

func (made planner) useStruct(plan *Plan) {
	t := plan.typ
	var sent []field
	for f := range t.Fields() {
		if isExcluded(&f) {
			continue
		}
		tag := cborTag(&f)
		isMarshaler := f.Anonymous && hasCBORMethod(f.Type)
		next := field{name: f.Name, offset: f.Offset, optional: tagName(tag) == "-" || hasCBORMethod(t) && !isMarshaler}
		var backTo reflect.Type
		if tagName(tag) == "-" { // Such a field of the struct's own type usually points to its parent.
			backTo = t
		}
		switch {
		case isHidden(&f):
			next.omitted = "is not exported"
		case next.optional && !isWhole(f.Type, backTo, map[reflect.Type]bool{}):
			next.omitted = "cannot be sent whole, or may lead back to its struct"
		default:
			next.plan = made.plan(f.Type)
			sent = append(sent, next)
			mayVanish := strings.Contains(tag, ",omit") && !isScalar(f.Type) ||
				f.Anonymous && (f.Type.Kind() != reflect.Struct || isSpecial(f.Type))
			plan.beyondCBOR = plan.beyondCBOR || next.optional || mayVanish
		}
		plan.fields = append(plan.fields, next)
	}
	if f := flatOf(t); f != nil {
		plan.useFlat(f)
		return
	}
	plan.useFields(sent)
}

func (plan *Plan) useFields(fields []field) {
	// What is not flat takes at least a byte, which bounds the length of a slice of it.
	needsByte := len(fields) == 0 || fields[0].plan.typ.Size() == 0
	plan.encode = func(e *Encoder, p unsafe.Pointer) (err error) {
		if needsByte {
			e.byte(0)
		}
		for i := range fields {
			f, noted := &fields[i], len(e.notes)
			if f.optional {
				err = f.plan.encodeOptional(e, unsafe.Add(p, f.offset))
			} else {
				err = f.plan.encode(e, unsafe.Add(p, f.offset))
			}
			if err != nil {
				return within("."+f.name, err)
			}
			for _, n := range e.notes[noted:] {
				n.steps = append(n.steps, "."+f.name)
			}
		}
		return nil
	}
	plan.decode = func(d *decoder, p unsafe.Pointer) {
		if needsByte {
			d.byte()
		}
		for i := range fields {
			if f := &fields[i]; !f.optional || d.byte() != 0 {
				f.plan.decode(d, unsafe.Add(p, f.offset))
			}
		}
	}
}

// encodeOptional writes a field, or else that it is absent. Only the outermost such field absorbs an error, so
// that no part of a cycle is sent.
func (plan *Plan) encodeOptional(e *Encoder, p unsafe.Pointer) error {
	start, depth, inMap, noted := len(e.buf), e.depth, e.inMap, len(e.notes)
	e.byte(1)
	if e.inOptional {
		return plan.encode(e, p)
	}
	e.inOptional = true
	err := plan.encode(e, p)
	e.inOptional = false
	if err != nil {
		e.buf, e.depth, e.inMap, e.notes = append(e.buf[:start], 0), depth, inMap, e.notes[:noted]
		if at, ok := err.(*pathError); ok { //nolint:errorlint // as in within
			err = at.err // The inner path has indexes, which would make each warning a new one.
		}
		e.warn(plan.typ, "it arrives empty; tag it `cbor:\"-\"` if that is intended: %v", err)
	}
	return nil
}

// isWhole reports whether all parts of t can be sent, and none of them has the type avoid.
func isWhole(t, avoid reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || isSpecial(t) {
		return true
	}
	seen[t] = true
	if t == avoid || refusalOf(t) != "" {
		return false
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return isWhole(t.Elem(), avoid, seen)
	case reflect.Map:
		return isWhole(t.Key(), avoid, seen) && isWhole(t.Elem(), avoid, seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if !isExcluded(&f) && (isHidden(&f) || !isWhole(f.Type, avoid, seen)) {
				return false
			}
		}
	}
	return true
}

// hasPart reports whether t or a type inside it matches. It looks at all fields, exported or not.
func hasPart(t reflect.Type, matches func(reflect.Type) bool) bool {
	parts := []reflect.Type{t}
	add := func(part reflect.Type) {
		if !slices.Contains(parts, part) {
			parts = append(parts, part)
		}
	}
	for i := 0; i < len(parts); i++ {
		switch part := parts[i]; part.Kind() {
		case reflect.Map:
			add(part.Key())
			add(part.Elem())
		case reflect.Pointer, reflect.Slice, reflect.Array:
			add(part.Elem())
		case reflect.Struct:
			for f := range part.Fields() {
				add(f.Type)
			}
		}
	}
	return slices.ContainsFunc(parts, matches)
}

// repeatedName returns a name that CBOR would give to two fields of t and of the structs that it embeds, or "".
func repeatedName(t reflect.Type, names map[string]bool) string {
	for f := range t.Fields() {
		tagged := tagName(cborTag(&f))
		if isHidden(&f) || tagged == "-" {
			continue
		}
		name := cmp.Or(tagged, f.Name)
		if names[name] {
			return name
		}
		names[name] = true
		if inner := pointee(f.Type); f.Anonymous && tagged == "" && inner.Kind() == reflect.Struct {
			if name := repeatedName(inner, names); name != "" {
				return name
			}
		}
	}
	return ""
}

func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}
