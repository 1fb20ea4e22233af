package govalue

import (
	"errors"
	"fmt"
	"hash/crc32"
	"reflect"
	"strings"
	"sync"
)

// A type in an interface is written as its reflect.Kind, followed by its length, key and element if it has
// those. A named type, a struct or an interface is namedType and a name, which both sides must have registered.
const namedType = 0x80

// Limits of the types that a reader makes, because damaged input could ask for any.
const (
	maxTypeDepth = 16
	maxArraySize = 1 << 20
)

var registry struct {
	// byName has a reflect.Type for each name, or nil if several types have it.
	byName sync.Map
	// byBaseName is the same for the names that types with extra fields have without those.
	byBaseName sync.Map
	// names has the name of each registered type.
	names sync.Map
}

// predeclared has the types that a kind alone stands for.
var predeclared = func() (types [reflect.UnsafePointer]reflect.Type) {
	for _, v := range []any{
		false, 0, int8(0), int16(0), int32(0), int64(0), uint(0), uint8(0), uint16(0), uint32(0), uint64(0),
		float32(0), 0.0, complex64(0), 0i, "", struct{}{},
	} {
		types[reflect.TypeOf(v).Kind()] = reflect.TypeOf(v)
	}
	types[reflect.Interface] = reflect.TypeFor[any]()
	return types
}()

func init() {
	// These get no plan yet, so that a program can still give them a codec.
	enroll(reflect.TypeFor[error](), "error")
	for _, v := range standardTypes {
		enroll(reflect.TypeOf(v), NameOf(reflect.TypeOf(v)))
	}
}

// Register lets t, and the types inside it, be sent in an interface. Every process must do so.
func Register(t reflect.Type) error {
	survey := For(t).Survey()
	if survey.Refused != nil {
		return survey.Refused
	}
	for _, part := range survey.parts {
		t := part.typ
		_, isKnown := registry.names.Load(t)
		needsName := t.PkgPath() != "" || t.Kind() == reflect.Struct || t.Kind() == reflect.Interface || part.name != ""
		if isKnown || !needsName {
			continue
		}
		hashes := part.Survey()
		enroll(t, nameWithHash(t, hashes.hash))
		if hashes.baseHash != hashes.hash {
			addName(&registry.byBaseName, nameWithHash(t, hashes.baseHash), t)
		}
		if IsLink(t) && strings.HasPrefix(t.Name(), "Ref[") { // Its first field is a [0]*T.
			_ = Register(t.Field(0).Type.Elem().Elem()) // If that cannot be sent, its Put or its task says so.
		}
	}
	return nil
}

// nameWithHash tells apart types of one name: those of two packages, and those of two builds.
func nameWithHash(t reflect.Type, hash typeHash) string {
	return fmt.Sprintf("%s %x", NameOf(t), crc32.Checksum(append([]byte(pointee(t).PkgPath()), hash[:]...), castagnoli))
}

func enroll(t reflect.Type, name string) {
	registry.names.Store(t, name)
	addName(&registry.byName, name, t)
}

func addName(table *sync.Map, name string, t reflect.Type) {
	if other, _ := table.LoadOrStore(name, t); other != t {
		table.Store(name, nil)
	}
}

// writeType reports false if a reader could not make t. It may have written a part then.
func (e *Encoder) writeType(t reflect.Type, depth int) bool {
	kind := t.Kind()
	if int(kind) < len(predeclared) && predeclared[kind] == t {
		e.byte(byte(kind))
		return true
	}
	if name, ok := registry.names.Load(t); ok {
		e.byte(namedType)
		e.string(name.(string))
		only, _ := registry.byName.Load(name)
		return only == t
	}
	if t.Name() != "" || depth == maxTypeDepth {
		return false
	}
	e.byte(byte(kind))
	switch kind {
	case reflect.Pointer, reflect.Slice:
		return e.writeType(t.Elem(), depth+1)
	case reflect.Array:
		e.count(t.Len())
		return max(int(t.Size()), t.Len()) <= maxArraySize/2 && e.writeType(t.Elem(), depth+1)
	case reflect.Map:
		return e.writeType(t.Key(), depth+1) && e.writeType(t.Elem(), depth+1)
	}
	return false
}

// ErrUnknownType means that an interface holds a type which only its writer has registered.
var ErrUnknownType = errors.New("this process has not registered it, or its build has other fields: " +
	"call raygo.RegisterType in an init function")

// readType returns some harmless type after an error.
func (d *decoder) readType(depth int) reflect.Type {
	switch kind := reflect.Kind(d.byte()); {
	case depth > maxTypeDepth:
	case int(kind) < len(predeclared) && predeclared[kind] != nil:
		return predeclared[kind]
	case kind == namedType:
		name := string(d.bytes())
		if t, _ := registry.byName.Load(name); t != nil {
			return t.(reflect.Type)
		}
		if t, _ := registry.byBaseName.Load(name); t != nil {
			d.lacksExtras = true
			return t.(reflect.Type)
		}
		d.check(fmt.Errorf("an interface holds the type %s, but %w", name, ErrUnknownType))
	case kind == reflect.Pointer:
		return reflect.PointerTo(d.readType(depth + 1))
	case kind == reflect.Slice:
		return reflect.SliceOf(d.readType(depth + 1))
	case kind == reflect.Array:
		if n, elem := d.count(maxArraySize), d.readType(depth+1); uint64(n)*uint64(elem.Size()) <= maxArraySize {
			return reflect.ArrayOf(n, elem)
		}
	case kind == reflect.Map:
		if key, elem := d.readType(depth+1), d.readType(depth+1); key.Comparable() {
			return reflect.MapOf(key, elem)
		}
	}
	d.check(errShort)
	return predeclared[reflect.Bool]
}
