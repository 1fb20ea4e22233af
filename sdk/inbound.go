package raygo

import (
	"fmt"
	"reflect"
	"time"
	"unsafe"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// inbound is a task's arguments as they arrived.
type inbound struct {
	r    *running
	exec ipc.Execute
	// index finds exec.Values by ID. It is nil until valueOf has to search more than 8 of them.
	index map[model.ObjectID]*ipc.Value
	// gathered is the size of all stored values of the All that is being decoded.
	gathered uint64
	// hasTables says that an argument is a Shared.
	hasTables bool
}

// reset lets go of the frame, and keeps the room of its list of arguments.
func (in *inbound) reset() {
	list := in.exec.Args.List
	clear(list)
	*in = inbound{exec: ipc.Execute{Args: ipc.Args{List: list}}}
}

// argument decodes argument i.
func argument[T any](in *inbound, i int) (T, error) {
	var v T
	err := in.into(i, unsafe.Pointer(&v))
	return v, err
}

// into decodes argument i and stores it at p.
func (in *inbound) into(i int, p unsafe.Pointer) error {
	c, a := in.r.class.f.params[i], &in.exec.Args.List[i]
	var err error
	switch a.Kind {
	case ipc.ArgInline:
		err = in.r.w.s.decode(c, p, a.Format, a.Bytes)
	case ipc.ArgRef:
		err = in.object(a.Refs[0], c, p)
	case ipc.ArgGather:
		err = in.gather(a.Refs, c, p)
	case ipc.ArgStream:
		err = in.stream(a.Stream, c, p)
	}
	if err != nil {
		return fmt.Errorf("argument %d: %w", i+1, err)
	}
	return nil
}

// valueOf finds the delivered value of an object.
func (in *inbound) valueOf(id model.ObjectID) (*ipc.Value, error) {
	vs := in.exec.Values
	if len(vs) > 8 && in.index == nil {
		in.index = make(map[model.ObjectID]*ipc.Value, len(vs))
		for i := range vs {
			in.index[vs[i].ID] = &vs[i].Value
		}
	}
	if in.index != nil {
		if v := in.index[id]; v != nil {
			return v, nil
		}
	} else {
		for i := range vs {
			if vs[i].ID == id {
				return &vs[i].Value, nil
			}
		}
	}
	return nil, fmt.Errorf("object %s was not delivered", id)
}

// object decodes the value of an object that came with the task.
func (in *inbound) object(id model.ObjectID, c *codec, p unsafe.Pointer) error {
	v, err := in.valueOf(id)
	if err != nil {
		return err
	}
	if c.isShared && v.Kind != ipc.ValueFailed {
		in.hasTables = true
		return in.r.w.tables.load(in.r.id, id, c, p, func() (uint64, error) {
			return in.sizeOf(id, v), in.decode(id, v, c, p)
		})
	}
	return in.decode(id, v, c, p)
}

// sizeOf returns the encoded size of a value, with its parts.
func (in *inbound) sizeOf(id model.ObjectID, v *ipc.Value) uint64 {
	size := v.Size + uint64(len(v.Bytes))
	for i := range v.Parts {
		if part, err := in.valueOf(id.Task().Object(i + 1)); err == nil {
			size += part.Size + uint64(len(part.Bytes))
		}
	}
	return size
}

func (in *inbound) decode(id model.ObjectID, v *ipc.Value, c *codec, p unsafe.Pointer) error {
	switch v.Kind {
	case ipc.ValueInline:
		return in.r.w.s.decode(c, p, v.Format, v.Bytes)
	case ipc.ValueStored:
		return in.stored(id, v, c, p)
	case ipc.ValueFailed:
		return outcomeOf(v).failure(id)
	case ipc.ValueComposite:
		return c.eachPart(int(v.Parts), p, func(i int, pc *codec, pp unsafe.Pointer) error {
			return in.object(id.Task().Object(uint32(i+1)), pc, pp)
		})
	default:
		return fmt.Errorf("object %s was delivered as a value of kind %d", id, v.Kind)
	}
}

// stored reads a value from the arena. An actor always gets a copy, since it is made to keep things.
func (in *inbound) stored(id model.ObjectID, v *ipc.Value, c *codec, p unsafe.Pointer) error {
	r, s := in.r, in.r.w.s
	st := &stored{offset: v.Offset, size: v.Size}
	var m *mapping
	if r.actor == nil {
		m = s.arena.mapValue(id, st, r.scope.accessTo(c, v.Format, max(v.Size, in.gathered)))
	}
	if m == nil {
		defer r.noteCopy(id, c, v.Size, time.Now())
		return s.copyOut(&outcome{format: v.Format, stored: st}, c, p)
	}
	s.mu.Lock()
	r.mappedArguments = append(r.mappedArguments, m)
	s.mu.Unlock()
	return c.decode(p, v.Format, m.bytes, true)
}

// gather decodes the values of many objects into one slice.
func (in *inbound) gather(ids []model.ObjectID, c *codec, p unsafe.Pointer) error {
	if c.typ.Kind() != reflect.Slice {
		return fmt.Errorf("All(refs) needs a slice parameter, not a %s", c.typ)
	}
	elem := codecFor(c.typ.Elem())
	reflect.NewAt(c.typ, p).Elem().Set(reflect.MakeSlice(c.typ, len(ids), len(ids)))
	data := (*sliceHeader)(p).data
	defer func() { in.gathered = 0 }()
	for _, id := range ids {
		if v, err := in.valueOf(id); err == nil {
			in.gathered += v.Size
		}
	}
	for i, id := range ids {
		if err := in.object(id, elem, unsafe.Add(data, uintptr(i)*elem.size)); err != nil {
			return err
		}
	}
	return nil
}

// eachPart visits the n parts of a composite value at p: the fields of a tuple,
// or the elements of a slice, which it makes.
func (c *codec) eachPart(n int, p unsafe.Pointer, visit func(i int, c *codec, p unsafe.Pointer) error) error {
	if len(c.parts) > 0 {
		if n != len(c.parts) {
			return &CountMismatchError{Want: len(c.parts), Got: n}
		}
		for i, pt := range c.parts {
			if err := visit(i, pt.codec, unsafe.Add(p, pt.offset)); err != nil {
				return err
			}
		}
		return nil
	}
	if c.typ.Kind() != reflect.Slice {
		return fmt.Errorf("cannot decode a value of %d parts into a %s", n, c.typ)
	}
	elem := codecFor(c.typ.Elem())
	reflect.NewAt(c.typ, p).Elem().Set(reflect.MakeSlice(c.typ, n, n))
	data := (*sliceHeader)(p).data
	for i := range n {
		if err := visit(i, elem, unsafe.Add(data, uintptr(i)*elem.size)); err != nil {
			return err
		}
	}
	return nil
}
