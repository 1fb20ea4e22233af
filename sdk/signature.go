package raygo

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"reflect"
	"strings"

	"github.com/raygo/raygo/sdk/internal/govalue"
)

// signatureOf hashes the structure of a function's parameters and results, to detect builds that
// disagree about them.
func signatureOf(kind string, types ...reflect.Type) string {
	return hex.EncodeToString(hashTypes(kind, types, func(b *strings.Builder, t reflect.Type) { describe(b, t, nil) }))
}

// outlineOf is signatureOf without the fields of structs. Builds that agree on it can call each other, since they
// match fields by name. Anything else must be equal: a slice of numbers travels as memory, without its type.
func outlineOf(kind string, types ...reflect.Type) []byte {
	return hashTypes(kind, types, func(b *strings.Builder, t reflect.Type) { outline(b, t, maxOutline) })
}

// maxOutline is the depth at which an outline ends, as that of a type must which contains itself.
const maxOutline = 8

func outline(b *strings.Builder, t reflect.Type, depth int) {
	switch kind := t.Kind(); {
	case depth == 0:
	case t == typeTime || isLinked(t) || encodesItself(t):
		b.WriteString(govalue.NameOf(t))
	case isTuple(t) || isShared(t):
		for f := range t.Fields() {
			outline(b, f.Type, depth-1)
			b.WriteByte(';')
		}
	case kind == reflect.Pointer || kind == reflect.Slice || kind == reflect.Array || kind == reflect.Map:
		b.WriteString(kind.String() + " ")
		outline(b, t.Elem(), depth-1)
	default:
		b.WriteString(kind.String())
	}
}

func hashTypes(kind string, types []reflect.Type, write func(*strings.Builder, reflect.Type)) []byte {
	var b strings.Builder
	b.WriteString(kind)
	for _, t := range types {
		b.WriteByte('|')
		write(&b, t)
	}
	sum := sha256.Sum256([]byte(b.String()))
	return sum[:8]
}

// describe writes the structure of t. A type that contains itself is written as
// the number of levels up to where it began.
func describe(b *strings.Builder, t reflect.Type, above []reflect.Type) {
	for i, a := range above {
		if a == t {
			fmt.Fprintf(b, "^%d", len(above)-i)
			return
		}
	}
	above = append(above, t)
	switch {
	case t == typeTime:
		b.WriteString("time")
	case isLinked(t) || encodesItself(t):
		b.WriteString(govalue.NameOf(t))
	case t.Kind() == reflect.Pointer:
		b.WriteByte('*')
		describe(b, t.Elem(), above)
	case t.Kind() == reflect.Slice:
		b.WriteString("[]")
		describe(b, t.Elem(), above)
	case t.Kind() == reflect.Array:
		fmt.Fprintf(b, "[%d]", t.Len())
		describe(b, t.Elem(), above)
	case t.Kind() == reflect.Map:
		b.WriteString("map[")
		describe(b, t.Key(), above)
		b.WriteByte(']')
		describe(b, t.Elem(), above)
	case t.Kind() == reflect.Struct:
		b.WriteByte('{')
		for f := range fieldsOf(t) {
			if f.IsExported() || f.Anonymous {
				b.WriteString(f.Name)
				b.WriteByte(' ')
				describe(b, f.Type, above)
				b.WriteString(f.Tag.Get("cbor"))
				b.WriteByte(';')
			}
		}
		b.WriteByte('}')
	default:
		b.WriteString(t.Kind().String())
	}
}
