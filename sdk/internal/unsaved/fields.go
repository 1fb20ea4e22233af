package unsaved

import (
	"bytes"
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
)

// maxSearched bounds the bytes of a checkpoint in which names are looked for.
const maxSearched = 1 << 20

// checkTypes looks for the structs that JSON, gob or CBOR have encoded. Those write the names of the exported fields,
// and skip the others. A struct inside the state is refused if it has such a field with data. The state's own fields
// are left to checkFields.
func (w *Watch) checkTypes(checkpoint []byte) error {
	text := bytes.ToLower(checkpoint[:min(len(checkpoint), maxSearched)])
	state := w.state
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
			for _, f := range fields {
				add(f.Type)
			}
			isEncoded := t == state && string(text) == "{}" ||
				slices.ContainsFunc(fields, func(f reflect.StructField) bool {
					return f.IsExported() && isNamed(text, &f)
				})
			if !isEncoded {
				continue
			}
			skipped := slices.DeleteFunc(fields, func(f reflect.StructField) bool { return !isSkipped(text, &f) })
			hasData := func(f reflect.StructField) bool { return isData(f.Type, state.PkgPath()) }
			if t == state {
				w.suspect(skipped)
			} else if i := slices.IndexFunc(skipped, hasData); i >= 0 {
				return lostField(t, skipped[i].Name)
			}
		}
	}
	return nil
}

// suspect takes the fields of the state that its encoder skips.
func (w *Watch) suspect(skipped []reflect.StructField) {
	if w.unproven != nil {
		return
	}
	w.unproven = []int{}
	for _, f := range skipped {
		if !isOfProcess(f.Type, w.state.PkgPath()) {
			w.unproven = append(w.unproven, f.Index[0])
		}
	}
}

// checkFields loads the checkpoint when a skipped field of the state first has a value. UnmarshalBinary may rebuild
// it, or MarshalBinary may have saved it under another name.
func (w *Watch) checkFields(state reflect.Value, checkpoint []byte) error {
	hasValue := func(i int) bool { return !isEmpty(state.Field(i)) }
	if !slices.ContainsFunc(w.unproven, hasValue) {
		return nil
	}
	if loaded := reflect.ValueOf(w.load(checkpoint)); loaded.IsValid() {
		for _, i := range w.unproven {
			if hasValue(i) && isEmpty(loaded.Elem().Field(i)) {
				return lostField(w.state, w.state.Field(i).Name)
			}
		}
	}
	w.unproven = slices.DeleteFunc(w.unproven, hasValue)
	return nil
}

func lostField(t reflect.Type, name string) error {
	return fmt.Errorf("the field %s of %s %s", name, cmp.Or(t.Name(), "a struct"), fieldRemedy)
}

func isEmpty(v reflect.Value) bool {
	return v.IsZero() || (v.Kind() == reflect.Map || v.Kind() == reflect.Slice) && v.Len() == 0
}

// isSkipped reports whether an encoder leaves a field out, and the user has not said that they mean it to.
func isSkipped(text []byte, f *reflect.StructField) bool {
	isMeant := f.Anonymous || f.Name == "_" || strings.Contains(string(f.Tag), `:"-"`)
	return !f.IsExported() && !isMeant && !isNamed(text, f)
}

// isOfProcess reports whether a type is a lock, a channel, a client or the like, which nobody expects to be saved.
func isOfProcess(t reflect.Type, own string) bool {
	switch t.Kind() {
	case reflect.Chan, reflect.Func, reflect.Interface, reflect.UnsafePointer:
		return true
	case reflect.Pointer:
		return t.Elem().PkgPath() != "" && t.Elem().PkgPath() != own
	}
	return t.PkgPath() == "sync" && t.Name() != "Map"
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

// isData reports whether a type has numbers, text, times or structs of the user's package, which is own.
// Locks, clients and pointers to a parent are left unexported on purpose.
func isData(t reflect.Type, own string) bool {
	const maxDepth = 8 // A type may contain itself.
	for range maxDepth {
		switch t.Kind() {
		case reflect.Slice, reflect.Array, reflect.Map:
			t = t.Elem()
		case reflect.Struct:
			return t.PkgPath() == own || t.PkgPath() == "" || t == reflect.TypeFor[time.Time]()
		default:
			return t.Kind() <= reflect.Complex128 || t.Kind() == reflect.String
		}
	}
	return false
}
