package raygo

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Option is an option of a task. An invalid one panics at registration. Passed to Options, it
// becomes the error of the call's ref.
type Option func(*settings) error

// settings is what an Option changes: a working copy of the fields of callOptions, which documents them.
type settings struct {
	wire  model.Options
	f     *function
	retry []error

	packages *ipc.Packages
	cpuGiven bool

	restartsGiven bool
	limitProcs    bool
	changedItems  bool
	memo          *memoVersion
}

// newCallOptions returns the default options of f with opts applied.
func newCallOptions(f *function, opts []Option) *callOptions {
	base := model.DefaultOptions()
	base.Generator = f.yields
	if f.yields {
		base.BackpressureItems = model.DefaultBackpressureItems
		base.BackpressureBytes = model.DefaultBackpressureBytes
	}
	if n := len(f.result.parts); n > 0 && !f.yields {
		base.NumReturns = n
	}
	f.defaults(&base)
	return (&callOptions{f: f, wire: base}).with(opts)
}

// with returns a copy with opts applied.
func (co *callOptions) with(opts []Option) *callOptions {
	st := settings{wire: co.wire, f: co.f, retry: co.retry, packages: co.packages, cpuGiven: co.cpuGiven}
	st.restartsGiven, st.limitProcs, st.changedItems = co.restartsGiven, co.limitProcs, co.changedItems
	st.memo = co.memo
	out := &callOptions{f: co.f, err: co.err}
	for _, o := range opts {
		if o == nil {
			continue
		}
		if err := o(&st); err != nil && out.err == nil {
			out.err = fmt.Errorf("option: %w", err)
		}
	}
	if err := st.settle(); err != nil && out.err == nil {
		out.err = fmt.Errorf("option: %w", err)
	}
	st.settleGOMAXPROCS()
	out.wire, out.retry, out.packages, out.cpuGiven = st.wire, st.retry, st.packages, st.cpuGiven
	out.restartsGiven, out.limitProcs, out.changedItems = st.restartsGiven, st.limitProcs, st.changedItems
	out.memo = st.memo
	return out
}

// quantity converts v and stores it in into. name is the option's, for the error.
func quantity(name string, v float64, into *model.Quantity) error {
	q, err := model.QuantityOf(v)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	*into = q
	return nil
}

// NumCPUs sets how many CPUs the task reserves, in steps of 0.0001. The default is 1, and 0 is
// allowed. An actor holds its CPUs for life. By default it holds none, or 1 if it has a GPU or a custom
// resource.
func NumCPUs(n float64) Option {
	return func(s *settings) error {
		s.cpuGiven = true
		return quantity("NumCPUs", n, &s.wire.CPU)
	}
}

// NumGPUs sets how many GPUs the task reserves: a fraction of one, or a whole number. The default
// is 0.
func NumGPUs(n float64) Option {
	return func(s *settings) error {
		if n > 1 && n != math.Trunc(n) {
			return fmt.Errorf("NumGPUs: %v: above 1, only whole GPUs are allowed", n)
		}
		return quantity("NumGPUs", n, &s.wire.GPU)
	}
}

// Memory is how many bytes the task is expected to use, which decides where it fits. On a peer with
// its own control groups (see raygo-peer doctor) it is also a hard limit.
func Memory(bytes int64) Option {
	return func(s *settings) error {
		if bytes < 0 {
			return fmt.Errorf("Memory: %d bytes is negative", bytes)
		}
		s.wire.Memory = bytes
		return nil
	}
}

// Resource reserves qty of a custom resource for the task, in steps of 0.0001. A qty of 0 removes
// an earlier request. A task can ask for up to 32 custom resources.
func Resource(name string, qty float64) Option {
	return func(s *settings) error {
		switch {
		case name == "":
			return errors.New("Resource: the name is empty")
		case strings.EqualFold(name, model.CPU), strings.EqualFold(name, model.GPU),
			strings.EqualFold(name, model.Memory):
			return fmt.Errorf("Resource: %q has an option of its own: use NumCPUs, NumGPUs or Memory", name)
		}
		var q model.Quantity
		if err := quantity("Resource "+name, qty, &q); err != nil {
			return err
		}
		custom := map[string]model.Quantity{name: q}
		for k, v := range s.wire.Custom {
			if k != name {
				custom[k] = v
			}
		}
		if q == 0 {
			delete(custom, name)
		}
		if len(custom) > model.MaxCustom {
			return fmt.Errorf("Resource: a task can ask for at most %d custom resources", model.MaxCustom)
		}
		s.wire.Custom = custom
		return nil
	}
}

// MaxRetries sets how often a task is retried after a system failure, such as a crash or a lost
// peer. With RetryExceptions or RetryOn, the task's own errors get the same number of retries,
// counted separately. The default is 3; -1 means no limit.
//
// For a method the default is 0, so that a call runs at most once.
func MaxRetries(n int) Option {
	return func(s *settings) error {
		if s.f.role == roleConstructor {
			return errors.New("MaxRetries: give it to a method to repeat its calls; MaxRestarts restarts an actor")
		}
		if n < -1 {
			return fmt.Errorf("MaxRetries: %d: want -1 (no limit), 0 or more", n)
		}
		s.wire.MaxRetries = n
		return nil
	}
}

// RetryExceptions sets whether the task is also retried after its own errors and panics, up to
// MaxRetries times. The default is false. It replaces an earlier RetryOn.
func RetryExceptions(on bool) Option {
	return func(s *settings) error {
		s.wire.RetryExceptions, s.retry = on, nil
		return nil
	}
}

// RetryOn retries the task when its error is or wraps one of errs. Each is a registered sentinel,
// or any value of a registered type.
func RetryOn(errs ...error) Option {
	return func(s *settings) error {
		if slices.Contains(errs, nil) {
			return errors.New("RetryOn: cannot retry on a nil error")
		}
		s.wire.RetryExceptions, s.retry = false, errs
		return nil
	}
}

// RetryBackoff sets the pause before a retry. It starts at base and doubles each time, up to most.
// By default there is no pause.
func RetryBackoff(base, most time.Duration) Option {
	return func(s *settings) error {
		if base < 0 || most < base {
			return fmt.Errorf("RetryBackoff: %s to %s: want 0 <= base <= max", base, most)
		}
		s.wire.RetryBase, s.wire.RetryMax = base, most
		return nil
	}
}

// Timeout limits how long one attempt may run. Then its context is cancelled, and it fails with
// ErrTaskTimeout. The default, 0, means no limit. For a method it counts from the call, so it includes the
// wait for the actor.
func Timeout(d time.Duration) Option {
	return func(s *settings) error {
		if d < 0 {
			return fmt.Errorf("Timeout: %s is negative", d)
		}
		s.wire.Timeout = d
		return nil
	}
}

// PendingTimeout limits how long the task may wait to be placed. Then it fails with ErrTaskTimeout.
// The default, 0, means no limit.
func PendingTimeout(d time.Duration) Option {
	return func(s *settings) error {
		if d < 0 {
			return fmt.Errorf("PendingTimeout: %s is negative", d)
		}
		s.wire.PendingTimeout = d
		return nil
	}
}

// Priority orders the waiting tasks of a job; higher goes first. The default is 0.
func Priority(n int) Option {
	return func(s *settings) error { s.wire.Priority = n; return nil }
}

// NumReturns declares that the task returns a slice of exactly n values, at most 100,000. Each
// becomes its own object, even if n is 1; see Unpack. Any other length fails with a
// *CountMismatchError. With 0, no result is kept.
//
// For a generator, it fixes the number of items. They become ready together at the end.
func NumReturns(n int) Option {
	return func(s *settings) error {
		switch {
		case s.f.role == roleConstructor:
			return errors.New("NumReturns: a constructor returns one actor")
		case n < 0 || n > model.MaxReturns:
			return fmt.Errorf("NumReturns: %d: want 0 to %d", n, model.MaxReturns)
		case s.f.yields:
			s.wire.NumReturns, s.wire.FixedYields = n, true
			return nil
		case len(s.f.result.parts) > 0:
			if n != len(s.f.result.parts) {
				return fmt.Errorf("NumReturns: %d: %s returns a %s", n, s.f.name, s.f.result.typ)
			}
		case n > 1 && s.f.result.typ.Kind() != reflect.Slice:
			return fmt.Errorf("NumReturns: %d: %s returns a %s, not a slice of that many values",
				n, s.f.name, s.f.result.typ)
		}
		s.wire.NumReturns = n
		s.wire.OnePart = n == 1 && s.f.result.typ.Kind() == reflect.Slice
		return nil
	}
}

// Backpressure pauses a generator when so many items or bytes are unread. The defaults are 64 items
// and 16 MiB. Unlike limits that are set here, they give way while other work waits for what the
// generator holds.
func Backpressure(items int, bytes int64) Option {
	return func(s *settings) error {
		switch {
		case !s.f.yields:
			return fmt.Errorf("Backpressure: %s is not a generator", s.f.name)
		case items < 1 || bytes < 1:
			return fmt.Errorf("Backpressure: %d items and %d bytes: "+
				"want at least 1 of each, or nothing could be yielded", items, bytes)
		}
		s.wire.BackpressureItems, s.wire.BackpressureBytes = items, bytes
		if s.wire.HasDefaultBackpressure() {
			s.wire.BackpressureBytes-- // A worker knows the defaults by their values.
		}
		return nil
	}
}

// AllowChangedItems lets a generator yield other items when it runs again after a failure, such as items with a
// timestamp. A retry skips as many items as it has yielded before. Without this option the stream fails if those
// differ, because its reader could miss some items and get others twice.
func AllowChangedItems() Option {
	return func(s *settings) error {
		if !s.f.yields {
			return fmt.Errorf("AllowChangedItems: %s is not a generator", s.f.name)
		}
		s.changedItems = true
		return nil
	}
}

// EnableTaskEvents sets whether the task is recorded for lists and the timeline. The default is
// true. Tasks that it submits do not inherit the setting.
func EnableTaskEvents(on bool) Option {
	return func(s *settings) error { s.wire.NoEvents = !on; return nil }
}

// Name is what is shown for the task instead of the function's own name.
func Name(name string) Option {
	return func(s *settings) error { s.wire.Name = name; return nil }
}

// Env sets environment variables of the task. Workers are not shared between
// tasks whose environments differ.
func Env(vars map[string]string) Option {
	return func(s *settings) error {
		env := make(map[string]string, len(vars))
		for k, v := range vars {
			if k == "" || strings.ContainsAny(k, "=\x00") || strings.ContainsRune(v, 0) {
				return fmt.Errorf("Env: %q=%q is not a valid environment variable", k, v)
			}
			env[k] = v
		}
		s.wire.Env = env
		return nil
	}
}

// MaxCalls replaces a worker after it has run the function this many times. The default, 0, means
// never.
func MaxCalls(n int) Option {
	return func(s *settings) error {
		if n < 0 {
			return fmt.Errorf("MaxCalls: %d is negative", n)
		}
		s.wire.MaxCalls = n
		return nil
	}
}

// MaxConcurrentCalls limits how many calls of the function run at once in the job, on all peers together.
// Use it to protect a database or a web service. A call that waits in Get still counts. The default, 0,
// means no limit.
func MaxConcurrentCalls(n int) Option {
	return func(s *settings) error {
		if n < 0 {
			return fmt.Errorf("MaxConcurrentCalls: %d is negative", n)
		}
		s.wire.MaxConcurrent = n
		return nil
	}
}
