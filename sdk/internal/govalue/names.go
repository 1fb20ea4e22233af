package govalue

import (
	"encoding/json"
	"reflect"
	"strings"
)

// NameOf is t.String() as every release of Go has to give it. Stored values and other builds know types by that name,
// and Go 1.27 has made json.RawMessage an alias of jsontext.Value.
func NameOf(t reflect.Type) string {
	name := StableArguments(t.String())
	if showsRawMessage(t) {
		return strings.ReplaceAll(name, "jsontext.Value", "json.RawMessage")
	}
	return name
}

// StableArguments does the same for the type arguments in the name of a type.
func StableArguments(name string) string {
	return strings.ReplaceAll(name, "encoding/json/jsontext.Value", "encoding/json.RawMessage")
}

// showsRawMessage reports whether t's name has json.RawMessage outside of type arguments. There it comes without its
// import path, so the name alone could be that of another module's jsontext.
func showsRawMessage(t reflect.Type) bool {
	if t.Name() != "" {
		return t == reflect.TypeFor[json.RawMessage]()
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return showsRawMessage(t.Elem())
	case reflect.Struct:
		for f := range t.Fields() {
			if showsRawMessage(f.Type) {
				return true
			}
		}
	}
	return false
}
