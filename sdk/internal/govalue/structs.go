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
	typ    reflect.Type
	index  int
	offset uintptr
	role   role
	// plan is nil if the field is not sent.
	plan *Plan
	// optional says that the field follows a byte which tells whether it is there.
	optional bool
	// isTagged marks a field with the tag json:"-". It is sent if it can be, and is otherwise left out as it asks.
	isTagged bool
}

// role says how a field is sent.
type role uint8

const (
	base       role = iota
	extra           // after the base fields; releases up to 0.7.0 left it out
	mustBeZero      // its type cannot be sent
	skipped         // it has no data, or a tag allows to leave it out
)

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

// isOptional reports whether CBOR, and so releases up to 0.4.0, leave out an exported field of the struct t.
func isOptional(t reflect.Type, f *reflect.StructField) bool {
	isMarshaler := f.Anonymous && hasCBORMethod(f.Type)
	return tagName(cborTag(f)) == "-" || hasCBORMethod(t) && !isMarshaler
}

// roleOf decides how a field of the struct t is sent. Which fields are base fields is a part of the stored format.
func roleOf(t reflect.Type, f *reflect.StructField) role {
	isTagged := tagName(cborTag(f)) == "-"
	var backTo reflect.Type
	if isTagged { // Such a field of the struct's own type usually points to its parent.
		backTo = t
	}
	switch {
	case isLock(f.Type):
		return skipped
	case !isHidden(f) && (!isOptional(t, f) || isAllExported(f.Type, backTo, map[reflect.Type]bool{})):
		return base
	case isTagged || hasNoData(t, f):
		return skipped
	case isSendable(f.Type, map[reflect.Type]bool{}):
		return extra
	}
	return mustBeZero
}

func (made planner) useStruct(plan *Plan) {
	t := plan.typ
	var bases, extras []field
	for f := range t.Fields() {
		if isExcluded(&f) {
			continue
		}
		tag := cborTag(&f)
		next := field{
			name: f.Name, typ: f.Type, index: f.Index[0], offset: f.Offset, role: roleOf(t, &f),
			isTagged: tagName(tag) == "-",
		}
		switch next.role {
		case base:
			next.plan, next.optional = made.plan(f.Type), isOptional(t, &f)
			bases = append(bases, next)
			mayVanish := strings.Contains(tag, ",omit") && !isScalar(f.Type) ||
				f.Anonymous && (f.Type.Kind() != reflect.Struct || isSpecial(f.Type))
			plan.beyondCBOR = plan.beyondCBOR || next.optional || mayVanish
		case extra: // A marshaler may refuse the zero value of a field that the program has never set.
			next.plan, next.optional = made.plan(f.Type), codecOf(f.Type) != nil
			extras, plan.beyondCBOR = append(extras, next), true
		case mustBeZero:
			extras = append(extras, next)
		case skipped:
		}
		plan.fields = append(plan.fields, next)
	}
	plan.noteLossesInCBOR()
	if f := flatOf(t); f != nil {
		plan.useFlat(f)
		return
	}
	plan.useFields(bases)
	if extras != nil {
		plan.useExtras(extras)
	}
}

func (plan *Plan) useFields(fields []field) {
	// What is not flat takes at least a byte, which bounds the length of a slice of it.
	needsByte := len(fields) == 0 || fields[0].plan.typ.Size() == 0
	plan.encode = func(e *Encoder, p unsafe.Pointer) (err error) {
		if needsByte {
			e.byte(0)
		}
		for i := range fields {
			switch f := &fields[i]; {
			case !f.optional:
				err = f.plan.encode(e, unsafe.Add(p, f.offset))
			case f.isTagged:
				err = f.plan.encodeIfPossible(e, unsafe.Add(p, f.offset))
			default:
				e.byte(1)
				err = f.plan.encode(e, unsafe.Add(p, f.offset))
			}
			if err != nil {
				return within("."+fields[i].name, err)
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

// encodeIfPossible writes a field, or else that it is absent. Only the outermost such field absorbs an error, so
// that no part of a cycle is sent.
func (plan *Plan) encodeIfPossible(e *Encoder, p unsafe.Pointer) error {
	start, depth, inMap := len(e.buf), e.depth, e.inMap
	e.byte(1)
	if e.inTagged {
		return plan.encode(e, p)
	}
	e.inTagged = true
	err := plan.encode(e, p)
	e.inTagged = false
	if err != nil {
		e.buf, e.depth, e.inMap = append(e.buf[:start], 0), depth, inMap
	}
	return nil
}

// isAllExported reports whether all parts of t are exported and can be sent, and none of them has the type avoid.
func isAllExported(t, avoid reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || isSpecial(t) {
		return true
	}
	seen[t] = true
	if t == avoid || refusalOf(t) != "" {
		return false
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return isAllExported(t.Elem(), avoid, seen)
	case reflect.Map:
		return isAllExported(t.Key(), avoid, seen) && isAllExported(t.Elem(), avoid, seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if !isExcluded(&f) && (isHidden(&f) || !isAllExported(f.Type, avoid, seen)) {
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
