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
	// NotInCBOR is an ErrNotInCBOR for a field that CBOR may leave out, or nil.
	NotInCBOR error
	// Links says that a value may hold refs.
	Links bool
	// Locked says that a part has a lock, which only its codec takes. The CBOR library would read its fields without.
	Locked bool
	// FitsCBOR says that CBOR keeps every value of the type whole.
	FitsCBOR bool

	beyondCBOR string
	// hash stands for the type's structure. baseHash leaves out the extra fields, as the values do that releases up to
	// 0.7.0 have stored. The two are equal if there are none.
	hash, baseHash typeHash
	// parts has the type and all those inside it.
	parts []*Plan
}

// surveyor walks the parts of a type, each once.
type surveyor struct {
	Survey
	numbers   map[*Plan]int
	paths     []string // of the parts
	structure strings.Builder
}

func (plan *Plan) survey() *Survey {
	s := &surveyor{numbers: map[*Plan]int{}}
	s.visit(plan, plan.typ.String())
	s.baseHash = s.sum()
	s.visitExtras()
	s.hash = s.sum()
	s.FitsCBOR = s.beyondCBOR == "" && s.NotInCBOR == nil && !slices.ContainsFunc(s.parts, func(part *Plan) bool {
		return part.typ == typeTime || part.typ.Kind() == reflect.Pointer || part.typ.Kind() == reflect.Interface
	})
	return new(s.Survey)
}

func (s *surveyor) sum() typeHash {
	sum := sha256.Sum256([]byte(s.structure.String()))
	return typeHash(sum[:])
}

func (s *surveyor) visit(plan *Plan, path string) {
	if n, seen := s.numbers[plan]; seen {
		fmt.Fprintf(&s.structure, "#%d;", n)
		return
	}
	s.numbers[plan] = len(s.parts)
	s.parts, s.paths = append(s.parts, plan), append(s.paths, path)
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
	if s.NotInCBOR == nil {
		s.NotInCBOR = plan.possibleLossInCBOR()
	}
	fmt.Fprint(&s.structure, flatOf(plan.typ) != nil) // Any other field changes how the base fields are sent.
	for _, f := range plan.fields {
		if f.role == base {
			fmt.Fprintf(&s.structure, " %s %t ", f.name, f.optional)
			s.visit(f.plan, path+"."+f.name)
		}
	}
}

// visitExtras visits the extra fields of all parts, also of those that it finds meanwhile.
func (s *surveyor) visitExtras() {
	for i := 0; i < len(s.parts); i++ {
		for _, f := range s.parts[i].fields {
			if f.role == extra {
				fmt.Fprintf(&s.structure, " +%d %s ", i, f.name)
				s.visit(f.plan, s.paths[i]+"."+f.name)
			}
		}
	}
}

// describes reports whether a value with this hash can be read as the type.
func (s *Survey) describes(hash typeHash) bool { return hash == s.hash || hash == s.baseHash }

// TypeOf returns a type that this process has used, and that has the structure of the value in b, or nil.
func TypeOf(b []byte) reflect.Type {
	for _, known := range plans.Range {
		if plan := known.(*Plan); len(b) >= headSize && plan.Survey().describes(typeHash(b[1:])) {
			return plan.typ
		}
	}
	return nil
}
