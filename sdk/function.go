package raygo

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sdk/internal/govalue"
)

// function is a registered function with its types erased.
type function struct {
	name   string // main.square
	full   string // example.com/program.square
	sig    string // stands for the types of its parameters and result
	caller string // file:line of the registration
	params []*codec
	result *codec
	yields bool // a generator
	python bool // it is declared here, and written in Python
	role   role
	state  reflect.Type // of the actor that it makes, or whose method it is

	// outline is like sig, but stays the same if the fields of a struct change.
	outline []byte

	// prepare decodes the arguments of a call in a worker, and returns the body that runs the function with
	// them. The generated code sets it, because only that knows the types.
	prepare func(in *inbound) (body, error)
}

// body runs a function whose arguments were decoded.
type body func(ctx context.Context, out *outbound) error

// registry holds the functions of this program.
var registry = struct {
	sync.RWMutex
	byName map[string]*function
}{byName: map[string]*function{}}

func functionNamed(name string) *function {
	registry.RLock()
	defer registry.RUnlock()
	return registry.byName[name]
}

// functionHashes returns the signatures of all registered functions, by name.
func functionHashes() map[string]string {
	registry.RLock()
	defer registry.RUnlock()
	m := make(map[string]string, len(registry.byName))
	for name, f := range maps.All(registry.byName) {
		m[name] = f.sig
	}
	return m
}

// register checks the name, types and options of fn, and adds it to the registry. It panics on
// misuse, so mistakes show when the program starts.
func register(
	fn any, yields bool, result reflect.Type, params []reflect.Type, opts []Option,
) (*function, *callOptions) {
	f := &function{yields: yields}
	return f, f.register(fn, result, params, opts)
}

func (f *function) register(fn any, result reflect.Type, params []reflect.Type, opts []Option) *callOptions {
	f.caller = callerLine()
	if reflect.ValueOf(fn).IsNil() {
		panic(fmt.Sprintf("raygo: %s: the function is nil", f.caller))
	}
	f.full = runtime.FuncForPC(reflect.ValueOf(fn).Pointer()).Name()
	name, err := f.shortName()
	if err != nil {
		panic(fmt.Sprintf("raygo: %s: %v", f.caller, err))
	}
	if plain, isGeneric := strings.CutSuffix(name, genericSuffix); isGeneric {
		// The linker's name lacks the type arguments, so the function's own types tell instances apart.
		types := instanceOf(f.state, result, params)
		name, f.full = plain+types, strings.TrimSuffix(f.full, genericSuffix)+types
	}
	f.name = name
	for i, p := range params {
		if err := govalue.Register(p); err != nil {
			panic(fmt.Sprintf("raygo: %s: argument %d of %s: %v", f.caller, i+1, name, err))
		}
		f.params = append(f.params, codecFor(p))
	}
	if err := govalue.Register(result); err != nil {
		panic(fmt.Sprintf("raygo: %s: result of %s: %v", f.caller, name, err))
	}
	f.result = codecFor(result)
	kind := "func"
	if f.yields {
		kind = "gen"
	}
	types := append([]reflect.Type{result}, params...)
	f.sig, f.outline = signatureOf(kind, types...), outlineOf(kind, types...)
	co := newCallOptions(f, opts)
	if co.err != nil {
		panic(fmt.Sprintf("raygo: %s: %s: %v", f.caller, name, co.err))
	}
	f.enter()
	return co
}

// genericSuffix ends the linker's name of each instance of a generic function.
const genericSuffix = "[...]"

// instanceOf returns the types of a function as a part of its name, such as "[[]int,int]". state may be nil.
func instanceOf(state, result reflect.Type, params []reflect.Type) string {
	const longest = 120
	var names []string
	for _, t := range slices.Concat([]reflect.Type{state}, params, []reflect.Type{result}) {
		if t != nil {
			names = append(names, govalue.NameOf(t))
		}
	}
	list := strings.Join(names, ",")
	if len(list) > longest {
		list = fmt.Sprintf("%s#%.6x", clip(list, longest), sha256.Sum256([]byte(list)))
	}
	return "[" + list + "]"
}

// enter adds f to the registry, under its full name if another package has a
// function of the same short one.
func (f *function) enter() {
	registry.Lock()
	defer registry.Unlock()
	have := registry.byName[f.name]
	if have != nil && have.full != f.full {
		f.name = f.full
		have = registry.byName[f.name]
	}
	if have != nil && strings.HasSuffix(f.name, "]") {
		panic(fmt.Sprintf("raygo: %s: %s is registered already, at %s: instances of a generic function must "+
			"differ in a parameter or in the result", f.caller, f.name, have.caller))
	}
	if have != nil {
		panic(fmt.Sprintf("raygo: %s: %s is registered already, at %s: register it once, "+
			"in a package-level variable, and use Options for variants", f.caller, f.name, have.caller))
	}
	registry.byName[f.name] = f
}

// shortName turns the linker's name of a function into package.function. It rejects closures
// and method values.
func shortName(full string) (string, error) {
	path, last := "", full
	if i := strings.LastIndexByte(full, '/'); i >= 0 {
		path, last = full[:i+1], full[i+1:]
	}
	pkg, rest, ok := strings.Cut(last, ".")
	pkg = strings.ReplaceAll(pkg, "%2e", ".")
	switch {
	case !ok:
		return "", fmt.Errorf("cannot tell the function's name from %q", full)
	case strings.HasSuffix(rest, "-fm"):
		return "", fmt.Errorf("%s%s is a method value: it carries its receiver, which other processes do not have; "+
			"register a package-level function and pass the receiver as an argument", path,
			strings.TrimSuffix(last, "-fm"))
	case strings.Contains(strings.TrimSuffix(rest, genericSuffix), "."):
		return "", fmt.Errorf("%s is a function literal, a closure, a generic method or an instance made inside "+
			"generic code: workers find functions by name, so register a named package-level function and pass what "+
			"it needs as arguments", full)
	}
	return pkg + "." + rest, nil
}

// callerLine is the line of the program that called into this package.
func callerLine() string {
	var pcs [16]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(2, pcs[:])])
	for {
		f, more := frames.Next()
		if !strings.HasPrefix(f.Function, sdkPackage+".") || !more {
			return fmt.Sprintf("%s:%d", f.File, f.Line)
		}
	}
}

// sdkPackage is the import path of this package.
var sdkPackage = reflect.TypeFor[Session]().PkgPath()

// callOptions are a function together with its options, as a call uses them. Options makes a changed copy.
type callOptions struct {
	f    *function
	wire model.Options // the options in the form that the peer gets

	// retry has the errors of RetryOn. They are turned into their registered names only when the options
	// are sent, because an init function may register them after the function.
	retry []error

	// err is the error of a bad option that was given to Options. Every call then fails with it.
	err error

	// class caches the class under which a peer knows this function with these options. It is valid
	// only for the attachment that it was defined in.
	class atomic.Pointer[class]

	// packages is set by PythonPackages.
	packages *ipc.Packages

	// cpuGiven and restartsGiven say that NumCPUs and MaxRestarts were given. An actor's defaults for
	// these depend on its other options, and apply only if they were not.
	cpuGiven      bool
	restartsGiven bool

	// limitProcs is set by LimitGOMAXPROCS.
	limitProcs bool
	// changedItems is set by AllowChangedItems.
	changedItems bool
	// memo is set by MemoizeVersion.
	memo *memoVersion
}
