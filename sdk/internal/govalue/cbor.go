package govalue

import (
	"encoding"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/fxamacker/cbor/v2"
)

// Python, and a build whose structs have other fields, read a value as CBOR. This file finds what they would lose.

// ErrNotInCBOR means that a value has a field which CBOR leaves out.
var ErrNotInCBOR = errors.New("only a Go program with the same type can get")

// noteLossesInCBOR records which fields of a struct the CBOR library leaves out, although no tag asks for that.
func (plan *Plan) noteLossesInCBOR() {
	t := plan.typ
	embedded := slices.IndexFunc(plan.fields, func(f field) bool {
		return t.Field(f.index).Anonymous && hasCBORMethod(f.typ)
	})
	if embedded < 0 && (has[cbor.Marshaler](t) || has[encoding.BinaryMarshaler](t)) {
		return // Its own method decides.
	}
	if name := repeatedName(t, map[string]bool{}); name != "" {
		plan.lostInCBOR = fmt.Errorf("%w the fields of %s that share the name %s: give each a name of its own, "+
			"for example with a cbor tag", ErrNotInCBOR, t, name)
	}
	for i, f := range plan.fields {
		switch {
		case f.role == skipped || f.isTagged || i == embedded || isLock(pointee(f.typ)):
		case f.role != base:
			plan.hiddenFromCBOR = append(plan.hiddenFromCBOR, f)
		case embedded >= 0 && hasCBORMethod(t):
			plan.lostInCBOR = fmt.Errorf("%w the field %s of %s, since CBOR uses the marshaler of the embedded %s: "+
				"give that field a name", ErrNotInCBOR, f.name, t, plan.fields[embedded].name)
		}
	}
	plan.beyondCBOR = plan.beyondCBOR || plan.lostInCBOR != nil
}

// HidesFromCBOR reports whether CheckCBOR can fail for the type.
func (plan *Plan) HidesFromCBOR() bool { return plan.lostInCBOR != nil || plan.hiddenFromCBOR != nil }

// CheckCBOR returns an ErrNotInCBOR if CBOR would leave out a field of the struct v. It does not look inside fields.
func (plan *Plan) CheckCBOR(v reflect.Value) error {
	for i := range plan.hiddenFromCBOR {
		if f := &plan.hiddenFromCBOR[i]; !v.Field(f.index).IsZero() {
			return plan.hiddenFieldError(f)
		}
	}
	return plan.lostInCBOR
}

func (plan *Plan) hiddenFieldError(f *field) error {
	return fmt.Errorf("%w the field %s of %s: export it, or tag it `cbor:\"-\"` if the receiver does not need it",
		ErrNotInCBOR, f.name, plan.typ)
}

// possibleLossInCBOR returns an error that CheckCBOR may return for the type, or nil.
func (plan *Plan) possibleLossInCBOR() error {
	if plan.hiddenFromCBOR != nil {
		return plan.hiddenFieldError(&plan.hiddenFromCBOR[0])
	}
	return plan.lostInCBOR
}

// CheckReadFromCBOR takes a value that was read from CBOR, although its writer has found that CBOR might not keep it.
// It returns an error for a part that may have changed.
func (plan *Plan) CheckReadFromCBOR(v reflect.Value) error {
	if err := plan.checkRead(v, false); err != nil {
		return within(plan.typ.String(), err)
	}
	return nil
}

// checkRead lets an interface outside of structs pass: its reader has asked for plain maps and numbers.
func (plan *Plan) checkRead(v reflect.Value, inStruct bool) error {
	switch kind := v.Kind(); {
	case plan.lostInCBOR != nil:
		return plan.lostInCBOR
	case plan.typ == typeTime:
		if t, ok := reflect.TypeAssert[time.Time](v); ok && t.Location() != time.UTC && t.Location() != time.Local {
			return errors.New("the time would lose its zone")
		}
	case plan.name != "":
		if plan.elem != nil && plan.beyondCBOR && !plan.isMessage {
			return fmt.Errorf("a %s would be read without its codec", plan.typ)
		}
	case kind == reflect.Interface:
		if held := v.Elem().Kind(); inStruct && !v.IsNil() && held != reflect.String && held != reflect.Bool {
			return errors.New("the value in the interface would lose its type")
		}
	case kind == reflect.Pointer && !v.IsNil():
		return plan.elem.checkRead(v.Elem(), inStruct)
	case kind == reflect.Slice, kind == reflect.Array, kind == reflect.Map:
		return plan.checkReadElements(v, inStruct)
	case kind == reflect.Struct:
		for _, f := range plan.fields {
			if f.role != base || f.isTagged {
				continue
			}
			if err := f.plan.checkRead(v.Field(f.index), true); err != nil {
				return within("."+f.name, err)
			}
		}
	}
	return nil
}

func (plan *Plan) checkReadElements(v reflect.Value, inStruct bool) (err error) {
	for key, elem := range v.Seq2() {
		if plan.key != nil {
			err = plan.key.checkRead(key, inStruct)
		}
		if err == nil {
			err = plan.elem.checkRead(elem, inStruct)
		}
		if err != nil {
			return within(keyStep(key), err)
		}
	}
	return nil
}
