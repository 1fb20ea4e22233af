package raygo

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"strings"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sdk/internal/govalue"
)

// role is what a registered function is for.
type role uint8

const (
	roleTask role = iota
	roleConstructor
	roleMethod
)

func (r role) String() string {
	return [...]string{"a remote function", "an actor's constructor", "an actor's method"}[r]
}

// roleOf is the role of the function that calls with these options run.
func roleOf(o *model.Options) role {
	switch {
	case o.Actor != nil:
		return roleConstructor
	case o.Method != nil:
		return roleMethod
	}
	return roleTask
}

// registerConstructor is register for a function that makes an actor's state.
func registerConstructor(fn any, state reflect.Type, params []reflect.Type, opts []Option) (*function, *callOptions) {
	f := &function{role: roleConstructor, state: state}
	return f, f.register(fn, reflect.TypeFor[struct{}](), params, opts) // the state never travels
}

// registerMethod is register for a function whose first parameter is an actor's state.
func registerMethod(
	fn any, yields bool, state, result reflect.Type, params []reflect.Type, opts []Option,
) (*function, *callOptions) {
	f := &function{role: roleMethod, state: state, yields: yields}
	return f, f.register(fn, result, params, opts)
}

// The linker's names of (*T).M and T.M. A function literal in a function T has a name such as T.func1.
var (
	methodExpression = regexp.MustCompile(`^(.*/)?[^/.]+\.(\(\*[^()]+\)|[^.()]+(\[.*\])?)\.([\pL_][\pL\pN_]*)$`)
	functionLiteral  = regexp.MustCompile(`^func\d+$`)
)

// shortName is the function's name as package.function, or as package.Type.Method.
func (f *function) shortName() (string, error) {
	m := methodExpression.FindStringSubmatch(f.full)
	if f.role != roleMethod || m == nil || functionLiteral.MatchString(m[4]) {
		return shortName(f.full)
	}
	return className(f.state) + "." + m[4], nil
}

// className is what lists call an actor with that state.
func className(state reflect.Type) string { return strings.TrimLeft(govalue.NameOf(state), "*") }

// defaults changes a task's default options into those of the function's role.
func (f *function) defaults(o *model.Options) {
	switch f.role {
	case roleConstructor:
		o.MaxRetries = 0
		o.Actor = &model.ActorOptions{Class: clip(className(f.state), model.MaxName), Meta: metaOf(f.state)}
	case roleMethod:
		o.CPU, o.MaxRetries = 0, 0
		o.Method = &model.MethodOptions{}
	}
}

// settle checks the options against the function's role, and sets those that follow from others.
func (s *settings) settle() error {
	switch s.f.role {
	case roleConstructor:
		return s.settleConstructor()
	case roleMethod:
		return s.checkMethod()
	}
	return nil
}

// settleConstructor refuses options that an actor cannot have, and derives its number of results
// and its CPUs from the others.
func (s *settings) settleConstructor() error {
	o := &s.wire
	switch {
	case o.Timeout != 0:
		return errors.New(
			"Timeout: an actor has no timeout: set it on a method, or limit the wait for resources with PendingTimeout")
	case o.RetryExceptions || len(s.retry) > 0:
		return errors.New("RetryExceptions, RetryOn: a constructor that fails is not run again; give them to a method")
	case o.Memoize:
		return errors.New("Memoize: a constructor cannot be memoized: use Named and GetIfExists to share an actor")
	case o.MaxConcurrent != 0:
		return errors.New("MaxConcurrentCalls is for functions: an actor has MaxConcurrency")
	case o.MaxCalls != 0:
		return errors.New("MaxCalls: an actor keeps its worker for life")
	}
	actor := s.actorOptions()
	o.NumReturns = 0
	if actor.Name != "" {
		o.NumReturns = 1 // the owner's answer about the name
	}
	if !s.cpuGiven {
		o.CPU = 0
		if o.GPU > 0 || len(o.Custom) > 0 {
			o.CPU = model.Unit
		}
	}
	actor.NeedsCPU = !s.cpuGiven && o.CPU == 0 && o.Group == nil
	return s.settleCheckpoint()
}

// checkMethod refuses options that a method cannot have.
func (s *settings) checkMethod() error {
	o := &s.wire
	var option string
	switch {
	case s.cpuGiven || o.GPU != 0 || o.Memory != 0 || len(o.Custom) > 0:
		option = "NumCPUs, NumGPUs, Memory, Resource"
	case o.Strategy != model.Strategy{}:
		option = "Strategy"
	case len(o.Env) > 0:
		option = "Env"
	case o.PendingTimeout != 0:
		return errors.New("PendingTimeout: a method has none: its Timeout counts from the call, so it covers the wait")
	case o.Priority != 0:
		return errors.New("Priority: an actor runs each caller's calls in their order")
	case o.Memoize:
		return errors.New("Memoize: a method's result depends on its actor's state")
	case o.MaxConcurrent != 0:
		return errors.New("MaxConcurrentCalls is for functions: an actor has MaxConcurrency")
	case o.MaxCalls != 0:
		return errors.New("MaxCalls: an actor keeps its worker for life")
	default:
		return nil
	}
	return fmt.Errorf("%s: a method runs in its actor's process and shares the actor's settings: give the option to "+
		"the constructor", option)
}

// actorOptions returns the options of the actor, as a copy that may be changed.
func (s *settings) actorOptions() *model.ActorOptions {
	own := *s.wire.Actor
	s.wire.Actor = &own
	return &own
}

// actorOption makes an option that only constructors take.
func actorOption(name string, set func(*settings) error) Option {
	return func(s *settings) error {
		if s.f.role != roleConstructor {
			return fmt.Errorf("%s is an option of an actor's constructor, and %s is %s", name, s.f.name, s.f.role)
		}
		return set(s)
	}
}

// MaxRestarts sets how often an actor is started again after its process or its peer was lost. A restart
// runs the constructor with the same arguments, so the state is lost unless it has a [Checkpoint].
// The default is 0; -1 means no limit.
func MaxRestarts(n int) Option {
	return actorOption("MaxRestarts", func(s *settings) error {
		if n < -1 {
			return fmt.Errorf("MaxRestarts: %d: want -1 (no limit), 0 or more", n)
		}
		s.wire.MaxRetries, s.restartsGiven = n, true
		return nil
	})
}

// Revives lets an actor start again after its last handle has gone, if one of its large results was lost
// and is needed. The call that made the result needs a retry, and then runs on a new state. The option has no
// effect on an actor with a name or a [Checkpoint].
func Revives() Option {
	return actorOption("Revives", func(s *settings) error {
		s.actorOptions().Revives = true
		return nil
	})
}

// MaxConcurrency sets how many calls an actor runs at once. The default is 1, and then each caller's calls
// run in their order. With more, each call has a goroutine, there is no order, and the state needs a lock.
func MaxConcurrency(n int) Option {
	return actorOption("MaxConcurrency", func(s *settings) error {
		if n < 1 || n > model.MaxConcurrency {
			return fmt.Errorf("MaxConcurrency: %d: want 1 to %d", n, model.MaxConcurrency)
		}
		actor := s.actorOptions()
		actor.Concurrency, actor.Unordered = n, n > 1
		return nil
	})
}

// Named gives an actor a name by which GetActor finds it. If a living actor of the namespace has the name,
// no actor is made, and the handle's error is ErrNameTaken. A name does not keep an actor alive.
func Named(name string) Option {
	return actorOption("Named", func(s *settings) error {
		s.actorOptions().Name = name
		return checkName("Named", name)
	})
}

// GetIfExists goes with Named. If a living actor has the name, Remote returns that one, and ignores its own
// arguments and options. Programs that race for a name get the same actor. If it runs another build, the program says
// so once: see [Upgrade].
func GetIfExists() Option {
	return actorOption("GetIfExists", func(s *settings) error {
		s.actorOptions().GetIfExists = true
		return nil
	})
}

// KeepAlive lets an actor live without a handle, and outlive its creator, until it is killed. Give it a
// name, so that it can be found again.
func KeepAlive() Option {
	return actorOption("KeepAlive", func(s *settings) error {
		s.actorOptions().KeepAlive = true
		return nil
	})
}

// Namespace sets the namespace of the job's actor names, for its driver and its workers. By default a job
// has a namespace of its own.
func Namespace(name string) InitOption {
	return func(c *config) error {
		c.namespace = name
		if strings.ContainsRune(name, 0) {
			return fmt.Errorf("Namespace: %q has a NUL character", name)
		}
		return checkName("Namespace", name)
	}
}

func checkName(what, name string) error {
	switch {
	case name == "":
		return fmt.Errorf("%s: the name is empty", what)
	case len(name) > model.MaxName:
		return fmt.Errorf("%s: the name has %d bytes, the limit is %d", what, len(name), model.MaxName)
	case name != strings.ToValidUTF8(name, ""):
		return fmt.Errorf("%s: the name %q is not valid UTF-8", what, name)
	}
	return nil
}

// namespace returns the namespace in which this process gives and looks up the names of actors and
// placement groups.
func (s *attachment) namespace() string {
	if s.conf.namespace != "" {
		return s.conf.namespace
	}
	return s.welcome.Namespace
}

// completeActors fills in the options of a constructor or a method that only the attachment knows:
// the namespace and the caller's ID.
func (s *attachment) completeActors(o *model.Options) error {
	switch {
	case o.Plain():
	case o.Actor != nil && o.Actor.GetIfExists && o.Actor.Name == "":
		return errors.New("option: GetIfExists needs Named: there is no name to look for")
	case o.Actor != nil:
		own := *o.Actor
		own.Namespace = s.namespace()
		o.Actor = &own
	case o.Method != nil:
		o.Method = &model.MethodOptions{ReadOnly: o.Method.ReadOnly, Caller: s.firstProc}
	}
	return nil
}

// continueAfter keeps the order of a driver's calls of actors when it attaches to the same job again.
func (s *attachment) continueAfter(earlier *attachment) {
	if earlier != nil && earlier.welcome.Job == s.welcome.Job {
		s.firstProc = cmp.Or(earlier.firstProc, earlier.welcome.Proc)
		s.seq.Store(max(s.seq.Load(), earlier.seq.Load()))
	}
}
