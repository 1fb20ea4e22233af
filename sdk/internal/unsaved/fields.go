package unsaved

import (
	"bytes"
	"cmp"
	"reflect"
	"slices"
	"strings"
)

// maxSearched bounds the bytes of a checkpoint in which names are looked for.
const maxSearched = 1 << 20

// skippedFields names the unexported fields with data that JSON, gob or CBOR have left out. Those write the
// names of a struct's exported fields, which shows that the struct was given to one of them.
func skippedFields(state reflect.Type, checkpoint []byte) (skipped []string) {
	text := bytes.ToLower(checkpoint[:min(len(checkpoint), maxSearched)])
	types := []reflect.Type{state}
	add := func(t reflect.Type) {
		if !slices.Contains(types, t) {
			types = append(types, t)
		}
	}
	for i := 0; i < len(types); i++ {
		switch t := types[i]; t.Kind() {
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
			add(t.Elem())
		case reflect.Struct:
			if t.PkgPath() != "" && t.PkgPath() != state.PkgPath() {
				continue
			}
			fields := slices.Collect(t.Fields())
			isEncoded := slices.ContainsFunc(fields, func(f reflect.StructField) bool {
				return f.IsExported() && isNamed(text, &f)
			})
			for _, f := range fields {
				add(f.Type)
				isMeant := f.Anonymous || f.Name == "_" || strings.Contains(string(f.Tag), `:"-"`)
				if isEncoded && !f.IsExported() && !isMeant && isData(f.Type) && !isNamed(text, &f) {
					skipped = append(skipped, cmp.Or(t.Name(), "struct")+"."+f.Name)
				}
			}
		}
	}
	return skipped
}

// isNamed reports whether a checkpoint in lower case has a field's name as JSON, gob or CBOR write it.
func isNamed(text []byte, f *reflect.StructField) bool {
	const cborText = 0x60
	name := strings.ToLower(f.Name)
	tagged, _, _ := strings.Cut(strings.ToLower(f.Tag.Get("json")), ",")
	forms := []string{`"` + cmp.Or(tagged, name) + `":`, string([]byte{1, byte(len(name))}) + name + "\x01"}
	if len(name) > 2 { // A shorter one would be found by chance.
		forms = append(forms, string([]byte{cborText + byte(len(name))})+name)
	}
	return slices.ContainsFunc(forms, func(form string) bool { return bytes.Contains(text, []byte(form)) })
}

// isData reports whether a type has only numbers and text. Locks, clients and indexes of pointers are
// left unexported on purpose.
func isData(t reflect.Type) bool {
	const maxDepth = 8 // A type may contain itself.
	for range maxDepth {
		switch t.Kind() {
		case reflect.Slice, reflect.Array, reflect.Map:
			t = t.Elem()
		default:
			return t.Kind() <= reflect.Complex128 || t.Kind() == reflect.String
		}
	}
	return false
}
