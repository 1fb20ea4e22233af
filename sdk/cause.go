package raygo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"reflect"
	"sync"

	shared "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/internal/govalue"
	"github.com/raygo/raygo/sdk/ipc"
)

var contextDeadline = context.DeadlineExceeded

// causeKind is one registered error: a sentinel, or a type.
type causeKind struct {
	name     string
	sentinel error
	typ      reflect.Type
}

// causes is the table of errors that keep their identity across processes. It
// is filled by package-level variables and init functions, read by tasks.
var causes = struct {
	sync.RWMutex
	byName map[string]*causeKind
	list   []*causeKind
}{byName: map[string]*causeKind{}}

func init() {
	for name, err := range map[string]error{
		"io.EOF": io.EOF, "io.ErrUnexpectedEOF": io.ErrUnexpectedEOF,
		"fs.ErrNotExist": fs.ErrNotExist, "fs.ErrExist": fs.ErrExist, "fs.ErrPermission": fs.ErrPermission,
		"context.Canceled": context.Canceled, "context.DeadlineExceeded": context.DeadlineExceeded,
		"errors.ErrUnsupported": errors.ErrUnsupported,
		"raygo.ErrNoSession":    ErrNoSession, "raygo.ErrTaskCancelled": ErrTaskCancelled,
		"raygo.ErrGetTimeout": ErrGetTimeout, "raygo.ErrTaskTimeout": ErrTaskTimeout,
		"raygo.ErrUnschedulable": ErrUnschedulable, "raygo.ErrWorkerCrashed": ErrWorkerCrashed,
		"raygo.ErrPeerDied": ErrPeerDied, "raygo.ErrOwnerDied": ErrOwnerDied,
		"raygo.ErrObjectLost": ErrObjectLost, "raygo.ErrObjectFreed": ErrObjectFreed,
		"raygo.ErrOutOfMemory": ErrOutOfMemory, "raygo.ErrStoreFull": ErrStoreFull,
		"raygo.ErrOutOfDisk": ErrOutOfDisk, "raygo.ErrSetup": ErrSetup,
		"raygo.ErrRefused": ErrRefused, "raygo.ErrSessionClosed": ErrSessionClosed,
		"raygo.ErrActorDied": ErrActorDied, "raygo.ErrActorUnavailable": ErrActorUnavailable,
		"raygo.ErrNoActor": ErrNoActor, "raygo.ErrNameTaken": ErrNameTaken,
		"raygo.ErrGroupRemoved": ErrGroupRemoved, "raygo.ErrNotKnownYet": ErrNotKnownYet,
		"raygo.ErrPoolClosed": ErrPoolClosed,
	} {
		_ = RegisterSentinel(name, err)
	}
	RegisterError[*CountMismatchError]()
	RegisterCodec(encodeTaskError, decodeTaskError)
}

// RegisterSentinel makes err keep its identity across processes, and returns it. If a task's error
// wraps err, errors.Is finds it in the error from Get.
//
// Call it from a package-level variable or init. It panics if another error has the same name.
// Common sentinels of io, io/fs and context are already registered.
func RegisterSentinel(name string, err error) error {
	registerCause(&causeKind{name: name, sentinel: err})
	return err
}

// RegisterError makes errors of type E keep their type and exported fields across processes. If a
// task's error wraps an E, errors.As finds it in the error from Get.
//
// Call it from init. It panics if E is an interface or cannot be encoded.
func RegisterError[E error]() {
	t := reflect.TypeFor[E]()
	if t.Kind() == reflect.Interface {
		panic(fmt.Sprintf("raygo: RegisterError[%s]: want a concrete error type, not an interface", t))
	}
	if err := govalue.Register(t); err != nil {
		panic(fmt.Sprintf("raygo: RegisterError[%s]: %v", t, err))
	}
	registerCause(&causeKind{name: typeName(t), typ: t})
}

func registerCause(k *causeKind) {
	causes.Lock()
	defer causes.Unlock()
	if have := causes.byName[k.name]; have != nil {
		if have.typ == k.typ && have.sentinel == k.sentinel {
			return
		}
		panic(fmt.Sprintf("raygo: two errors are registered as %q", k.name))
	}
	causes.byName[k.name] = k
	causes.list = append(causes.list, k)
}

// registeredCauses returns the list, which only grows at its end.
func registeredCauses() []*causeKind {
	causes.RLock()
	defer causes.RUnlock()
	return causes.list
}

func typeName(t reflect.Type) string {
	if t.Kind() == reflect.Pointer {
		return "*" + typeName(t.Elem())
	}
	return t.PkgPath() + "." + govalue.StableArguments(t.Name())
}

// causeNames returns the registered names of errs, for RetryOn.
func causeNames(errs []error) ([]string, error) {
	var names []string
	for _, err := range errs {
		k := matchCause(err)
		if k == nil {
			return nil, fmt.Errorf("RetryOn: %T (%v) is not registered: "+
				"call raygo.RegisterSentinel or raygo.RegisterError for it first", err, err)
		}
		names = append(names, k.name)
	}
	return names, nil
}

// matchCause finds the registration of exactly err.
func matchCause(err error) *causeKind {
	if err == nil {
		return nil
	}
	t := reflect.TypeOf(err)
	for _, k := range registeredCauses() {
		if k.typ == t || k.sentinel != nil && t.Comparable() && k.sentinel == err {
			return k
		}
	}
	return nil
}

// causesIn walks err's tree and encodes the registered errors in it, outermost
// first.
func causesIn(err error, who readers) []shared.Cause {
	var out []shared.Cause
	walkErrors(err, 0, func(e error) {
		if te, ok := e.(*TaskError); ok {
			out = append(out, te.failures...)
			return
		}
		k := matchCause(e)
		if k == nil {
			return
		}
		c := shared.Cause{Name: k.name, Text: e.Error()}
		if k.typ != nil {
			c.Value = encodeCause(e, who)
		}
		out = append(out, c)
	})
	return out
}

// encodeCause encodes an error of a registered type. If that fails, only its text arrives.
func encodeCause(cause error, who readers) []byte {
	held := reflect.New(reflect.TypeOf(cause))
	held.Elem().Set(reflect.ValueOf(cause))
	e := encoder{readers: who, uncounted: true}
	if _, err := e.appendForReaders(codecFor(reflect.TypeOf(cause)), held.UnsafePointer()); err != nil {
		e.Warn(fmt.Sprintf("an error of type %T arrives as its text only: %v", cause, err))
		return nil
	}
	return e.buf
}

func walkErrors(err error, depth int, visit func(error)) {
	if err == nil || depth > 100 {
		return
	}
	visit(err)
	switch u := err.(type) {
	case *TaskError: // its causes were visited with it
	case interface{ Unwrap() error }:
		walkErrors(u.Unwrap(), depth+1, visit)
	case interface{ Unwrap() []error }:
		for _, e := range u.Unwrap() {
			walkErrors(e, depth+1, visit)
		}
	}
}

// causesOf decodes the errors that causesIn encoded.
func causesOf(cs []shared.Cause) []error {
	var out []error
	for _, c := range cs {
		causes.RLock()
		k := causes.byName[c.Name]
		causes.RUnlock()
		switch {
		case k == nil:
		case k.sentinel != nil:
			out = append(out, k.sentinel)
		default:
			p := reflect.New(k.typ)
			format := ipc.FormatCBOR
			if len(c.Value) > 0 && c.Value[0] == govalue.Magic {
				format = ipc.FormatGo
			}
			if err := codecFor(k.typ).decode(p.UnsafePointer(), format, c.Value, false); err == nil {
				if e, ok := p.Elem().Interface().(error); ok {
					out = append(out, e)
				}
			}
		}
	}
	return out
}

// encodeTaskError lets a *TaskError be a part of a value, with the registered errors inside it.
func encodeTaskError(e *TaskError) ([]byte, error) {
	return ipc.Marshal(&shared.Failure{
		Function: e.Function, TaskID: e.TaskID, Peer: e.Peer, Message: e.Message, Stack: e.Stack,
		Attempt: e.Attempt, PID: e.PID, Host: e.Host, Causes: e.failures,
	}), nil
}

func decodeTaskError(b []byte) (*TaskError, error) {
	var f shared.Failure
	err := ipc.Unmarshal(b, &f)
	return taskErrorOf(&f), err
}
