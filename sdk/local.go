package raygo

import (
	"encoding/binary"
	"fmt"
	"iter"
	"reflect"
	"unsafe"

	"github.com/raygo/raygo/sdk/internal/govalue"
)

// localHost lets a value be encoded and decoded within one process. Refs need no session: they stay as they are.
type localHost struct {
	valueHost
	links []reflect.Value
}

// EncodeLink keeps a ref, and returns its number.
func (h *localHost) EncodeLink(link any) ([]byte, error) {
	if _, _, err := link.(AnyRef).link().travel(); err != nil {
		return nil, err
	}
	h.links = append(h.links, reflect.ValueOf(reflect.ValueOf(link).Elem().Interface()))
	return binary.LittleEndian.AppendUint32(nil, uint32(len(h.links)-1)), nil
}

// DecodeLink finds the ref with a number.
func (h *localHost) DecodeLink(b []byte, link any) error {
	reflect.ValueOf(link).Elem().Set(h.links[binary.LittleEndian.Uint32(b)])
	return nil
}

// asReceived replaces the value at p by what another process would receive.
func (c *codec) asReceived(p unsafe.Pointer) error {
	if c.fast != reflect.Invalid || c.stream || c.view {
		return nil
	}
	return c.copyValue(p, p)
}

// copyValue stores at to what another process would receive for the value at from. They may be the same.
func (c *codec) copyValue(to, from unsafe.Pointer) error {
	host := new(localHost)
	b, err := (&govalue.Encoder{Host: host}).Append(nil, c.plan, from)
	reflect.NewAt(c.typ, to).Elem().SetZero()
	if err != nil {
		return fmt.Errorf("encode %w", err)
	}
	return c.plan.Decode(host, b, to, true)
}

// localArguments replaces the arguments of a call of Local, given by their addresses, by what a worker would get.
func (f *function) localArguments(arguments ...any) error {
	for i, p := range arguments {
		if err := f.params[i].asReceived(reflect.ValueOf(p).UnsafePointer()); err != nil {
			return fmt.Errorf("argument %d: %w", i+1, err)
		}
	}
	return nil
}

// localResult returns what the caller of a remote function would get.
func localResult[R any](v R, err error) (R, error) {
	if err != nil {
		return v, err
	}
	if err := codecOf[R]().asReceived(unsafe.Pointer(&v)); err != nil {
		return v, fmt.Errorf("the result cannot be sent: %w", err)
	}
	return v, nil
}

// localItems is localResult for a generator.
func localItems[R any](items iter.Seq2[R, error]) iter.Seq2[R, error] {
	return func(yield func(R, error) bool) {
		if items != nil {
			items(func(v R, err error) bool { return yield(localResult(v, err)) })
		}
	}
}
