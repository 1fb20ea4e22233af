package raygo

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sdk/internal/govalue"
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

// RegisterSentinel makes err keep its identity across processes, and returns it. RetryOn and == need that.
// errors.Is also finds a sentinel that is not registered, but cannot tell it from another of the same type and text.
//
// Call it from a package-level variable or init. It panics if another error has the same name.
// Common sentinels of io, io/fs and context are already registered.
func RegisterSentinel(name string, err error) error {
	registerCause(&causeKind{name: name, sentinel: err})
	return err
}

// RegisterError makes errors of type E arrive as that type. RetryOn and type assertions need that, and
// errors.As if its target is an interface.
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

// The names of causes that are not registered.
const (
	// unregisteredCause is followed by the Type of a govalue.ErrorIdentity.
	unregisteredCause = "?"
	// unsentCause has a text that says why the value of a registered error is missing.
	unsentCause = "!"
)

// Limits on the causes that are not registered, since errors.Join may have an error for each row of a table.
const (
	maxCauseBytes   = 64 << 10
	maxSentinelText = 1 << 10
)

// causeList gathers the causes of one failure.
type causeList struct {
	causes []model.Cause
	// Unregistered errors that wrap others have their own budget, since the sentinels are usually innermost.
	wrapperBytes, otherBytes int
}

// add appends a cause, unless it is there already, or is not registered and beyond the budget.
func (l *causeList) add(c model.Cause, budget *int) {
	isUnregistered := strings.HasPrefix(c.Name, unregisteredCause)
	if isUnregistered && *budget > maxCauseBytes {
		return
	}
	isSame := func(other model.Cause) bool {
		return other.Name == c.Name && other.Text == c.Text && bytes.Equal(other.Value, c.Value)
	}
	if (isUnregistered || c.Value == nil) && slices.ContainsFunc(l.causes, isSame) {
		return
	}
	if isUnregistered {
		const framing = 32
		*budget += len(c.Name) + len(c.Text) + len(c.Value) + framing
	}
	l.causes = append(l.causes, c)
}

func (l *causeList) addRegistered(k *causeKind, err error, who readers) {
	c := model.Cause{Name: k.name, Text: err.Error()}
	if k.typ != nil {
		var failure error
		c.Value, failure = encodeCause(err, who)
		if failure != nil {
			l.add(model.Cause{Name: unsentCause, Text: failure.Error()}, nil)
		}
	}
	l.add(c, nil)
}

func (l *causeList) addUnregistered(err error) {
	defer func() { _ = recover() }() // The methods of a wrapped nil pointer may panic, which fmt has hidden.
	for _, sentinel := range govalue.MatchedSentinels(valueHost{}, err) {
		l.add(model.Cause{Name: matchCause(sentinel).name, Text: sentinel.Error()}, nil)
	}
	budget := &l.otherBytes
	if errors.Unwrap(err) != nil {
		budget = &l.wrapperBytes
	}
	if *budget > maxCauseBytes {
		return
	}
	id := govalue.IdentifyError(valueHost{}, err)
	if len(id.Text) > maxSentinelText && id.Value == nil {
		return
	}
	c := model.Cause{Name: unregisteredCause + id.Type, Text: clip(id.Text, maxSentinelText), Value: id.Value}
	l.add(c, budget)
}

// causesIn walks err's tree and encodes the errors in it, outermost first.
func causesIn(err error, who readers) []model.Cause {
	var l causeList
	walkErrors(err, 0, func(e error) {
		if te, ok := e.(*TaskError); ok {
			for _, c := range te.failures {
				l.add(c, &l.otherBytes)
			}
		} else if k := matchCause(e); k != nil {
			l.addRegistered(k, e, who)
		} else {
			l.addUnregistered(e)
		}
	})
	return l.causes
}

// encodeCause encodes an error of a registered type.
func encodeCause(cause error, who readers) ([]byte, error) {
	held := reflect.New(reflect.TypeOf(cause))
	held.Elem().Set(reflect.ValueOf(cause))
	e := encoder{readers: who, uncounted: true}
	if _, err := e.appendForReaders(codecFor(reflect.TypeOf(cause)), held.UnsafePointer()); err != nil {
		return nil, err
	}
	return e.buf, nil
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

// lostCauseError says why errors.As does not find an error of a registered type.
type lostCauseError struct{ why string }

func (e *lostCauseError) Error() string { return "only the text of this error has arrived: " + e.why }

// causesOf decodes the errors that causesIn encoded.
func causesOf(cs []model.Cause) []error {
	var out []error
	for _, c := range cs {
		causes.RLock()
		k := causes.byName[c.Name]
		causes.RUnlock()
		switch name, isUnregistered := strings.CutPrefix(c.Name, unregisteredCause); {
		case k != nil && k.sentinel != nil:
			out = append(out, k.sentinel)
		case k != nil && len(c.Value) > 0:
			out = append(out, decodeCause(k.typ, c.Value))
		case isUnregistered:
			out = append(out, govalue.ErrorIdentity{Text: c.Text, Type: name, Value: c.Value}.StandIn(valueHost{}))
		case c.Name == unsentCause:
			out = append(out, &lostCauseError{c.Text})
		}
	}
	return out
}

func decodeCause(t reflect.Type, b []byte) error {
	format := ipc.FormatCBOR
	if b[0] == govalue.Magic {
		format = ipc.FormatGo
	}
	held := reflect.New(t)
	if err := codecFor(t).decode(held.UnsafePointer(), format, b, false); err != nil {
		return &lostCauseError{err.Error()}
	}
	return held.Elem().Interface().(error)
}

// encodeTaskError lets a *TaskError be a part of a value, with the errors inside it.
func encodeTaskError(e *TaskError) ([]byte, error) {
	return ipc.Marshal(&model.Failure{
		Function: e.Function, TaskID: e.TaskID, Peer: e.Peer, Message: e.Message, Stack: e.Stack,
		Attempt: e.Attempt, PID: e.PID, Host: e.Host, Causes: e.failures,
	}), nil
}

func decodeTaskError(b []byte) (*TaskError, error) {
	var f model.Failure
	err := ipc.Unmarshal(b, &f)
	return taskErrorOf(&f), err
}
