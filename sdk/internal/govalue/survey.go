package govalue

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"reflect"
	"slices"
	"strings"
)

type typeHash [8]byte

const headSize = 1 + len(typeHash{})

// Survey is what holds for all values of a type. It cannot know what an interface will hold.
type Survey struct {
	// Refused says, with the path of the field, why the type cannot be sent. It is nil if it can.
	Refused error
	// Omitted has a warning for each field that arrives empty although no tag asks for that.
	Omitted []string
	// LostInCBOR names fields that a reader of CBOR never gets, although no tag asks for that, or is empty.
	LostInCBOR string
	// Links says that a value may hold refs.
	Links bool
	// Locked says that a part has a lock, which only its codec takes. The CBOR library would read its fields without.
	Locked bool
	// FitsCBOR says that CBOR keeps every value of the type whole.
	FitsCBOR bool

	beyondCBOR string
	hash       typeHash
	// parts has the type and all those inside it.
	parts []*Plan
}

// surveyor walks the parts of a type, each once.
type surveyor struct {
	Survey
	numbers   map[*Plan]int
	structure strings.Builder
}

func (plan *Plan) survey() *Survey {
	s := &surveyor{numbers: map[*Plan]int{}}
	s.visit(plan, plan.typ.String())
	sum := sha256.Sum256([]byte(s.structure.String()))
	s.hash = typeHash(sum[:])
	s.beyondCBOR = cmp.Or(s.LostInCBOR, s.beyondCBOR)
	s.FitsCBOR = s.beyondCBOR == "" && s.Omitted == nil && !slices.ContainsFunc(s.parts, func(part *Plan) bool {
		return part.typ == typeTime || part.typ.Kind() == reflect.Pointer || part.typ.Kind() == reflect.Interface
	})
	return new(s.Survey)
}

func (s *surveyor) visit(plan *Plan, path string) {
	if n, seen := s.numbers[plan]; seen {
		fmt.Fprintf(&s.structure, "#%d;", n)
		return
	}
	s.numbers[plan] = len(s.parts)
	s.parts = append(s.parts, plan)
	t := plan.typ
	if plan.refusal != "" && s.Refused == nil {
		s.Refused = fmt.Errorf("%s: %s", path, plan.refusal)
	}
	if plan.beyondCBOR {
		s.beyondCBOR = cmp.Or(s.beyondCBOR, "parts of "+path)
	}
	s.Locked = s.Locked || plan.isLocked
	s.Links = s.Links || IsLink(t) || t.Kind() == reflect.Interface
	s.structure.WriteString(cmp.Or(plan.name, t.Kind().String()) + "(")
	if t.Kind() == reflect.Array {
		fmt.Fprint(&s.structure, t.Len())
	}
	switch {
	case plan.key != nil:
		s.visit(plan.key, path+" (key)")
		s.visit(plan.elem, path+" (value)")
	case plan.elem != nil:
		s.visit(plan.elem, path)
	case plan.fields != nil:
		s.visitFields(plan, path)
	}
	s.structure.WriteByte(')')
}

func (s *surveyor) visitFields(plan *Plan, path string) {
	if name := repeatedName(plan.typ, map[string]bool{}); name != "" {
		s.LostInCBOR = cmp.Or(s.LostInCBOR, fmt.Sprintf("the fields of %s that share the name %s", path, name))
	}
	if len(plan.fields) > 1 && hasCBORMethod(plan.typ) {
		s.LostInCBOR = cmp.Or(s.LostInCBOR, fmt.Sprintf("the fields of %s beside its marshaler", path))
	}
	fmt.Fprint(&s.structure, flatOf(plan.typ) != nil) // A field that is not sent changes how the others are.
	for _, f := range plan.fields {
		if f.plan == nil {
			s.Omitted = append(s.Omitted, fmt.Sprintf("a struct has a field that %s: %s.%s arrives empty; "+
				"change that, use raygo.RegisterCodec, or tag it `cbor:\"-\"` if that is intended",
				f.omitted, strings.TrimLeft(path, "*[]"), f.name))
			continue
		}
		fmt.Fprintf(&s.structure, " %s %t ", f.name, f.optional)
		s.visit(f.plan, path+"."+f.name)
	}
}

// TypeOf returns a type that this process has used, and that has the structure of the value in b, or nil.
func TypeOf(b []byte) reflect.Type {
	for _, known := range plans.Range {
		if plan := known.(*Plan); len(b) >= headSize && plan.Survey().hash == typeHash(b[1:]) {
			return plan.typ
		}
	}
	return nil
}
