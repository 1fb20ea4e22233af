package model

import (
	"maps"
	"slices"
	"strings"
	"time"
)

// TaskState is a task's place in its life, in the order in which they are
// reached. The names are those of Ray's state API.
type TaskState uint8

// The states of a task.
const (
	PendingArgsAvail      TaskState = iota // an argument's value does not exist yet
	PendingNodeAssignment                  // ready; waits for a place
	PendingArgsFetch                       // placed; its argument bytes are on their way
	SubmittedToWorker                      // handed to a worker that has not begun it
	Running                                // the function runs
	RunningInGet                           // the function waits in Get or on a Stream; its CPU is given back
	RunningInWait                          // the function waits in Wait, or for room for a value; its CPU is given back
	Finished                               // ended with a value
	Failed                                 // ended with a failure
)

var stateNames = [...]string{
	"PENDING_ARGS_AVAIL", "PENDING_NODE_ASSIGNMENT", "PENDING_ARGS_FETCH", "SUBMITTED_TO_WORKER",
	"RUNNING", "RUNNING_IN_GET", "RUNNING_IN_WAIT", "FINISHED", "FAILED",
}

// String is the state's name in lists and JSON.
func (s TaskState) String() string {
	if int(s) < len(stateNames) {
		return stateNames[s]
	}
	return "UNKNOWN"
}

// Done reports whether the state is final.
func (s TaskState) Done() bool { return s == Finished || s == Failed }

// StrategyKind says how a task's place is chosen.
type StrategyKind uint8

// The placement strategies.
const (
	StrategyDefault  StrategyKind = iota // arguments' place, then load
	StrategySpread                       // over as many peers as there are
	StrategyPack                         // on as few peers as will do
	StrategyAffinity                     // on the peer named
	StrategyLabels                       // on peers whose labels match
)

// Strategy is a placement strategy with its parameters.
type Strategy struct {
	Kind StrategyKind `cbor:"1,keyasint,omitempty"`
	// Peer is the libp2p ID of the peer for StrategyAffinity.
	Peer string `cbor:"2,keyasint,omitempty"`
	// Soft lets a task with StrategyAffinity run elsewhere if that peer cannot run it.
	Soft bool `cbor:"3,keyasint,omitempty"`

	// Selector is for StrategyLabels, and names the labels that a peer must have, as in "zone=eu,disk!=hdd".
	// Further selectors to fall back on may follow, each after a semicolon.
	Selector string `cbor:"4,keyasint,omitempty"`

	// The other fields are only preferences among peers that could all run the task. A job's replicated
	// log leaves them out.

	// Prefer is for StrategyDefault and StrategyLabels. Peers that match this selector are chosen first,
	// while they have room.
	Prefer string `cbor:"5,keyasint,omitempty" joblog:"-"`

	// Spread is for StrategyLabels. It chooses among the matching peers as StrategySpread does.
	Spread bool `cbor:"6,keyasint,omitempty" joblog:"-"`
}

// Limits on what a task may ask for.
const (
	// MaxReturns bounds the parts of one task's result.
	MaxReturns = 100_000
	// MaxYields bounds the items of one generator.
	MaxYields = 1_000_000
	// MaxArgs bounds the refs in the arguments of one task. Gathered ones count one by one.
	MaxArgs = 100_000
	// MaxCustom bounds the custom resources of one task.
	MaxCustom = 32
	// InlineLimit bounds the bytes of a value that travels in a frame. Larger ones go to the object
	// store.
	InlineLimit = 100 << 10
)

// Options is everything about a task that does not change from call to call.
// The SDK fills it in, the scheduler reads it. Zero values are the defaults
// except where DefaultOptions says otherwise. A function together with its Options is called a class.
type Options struct {
	// CPU, GPU, Memory and Custom are the resources that one task holds while it runs.
	CPU    Quantity            `cbor:"1,keyasint"`
	GPU    Quantity            `cbor:"2,keyasint,omitempty"`
	Memory int64               `cbor:"3,keyasint,omitempty"` // bytes; see raygo.Memory
	Custom map[string]Quantity `cbor:"4,keyasint,omitempty"`

	Strategy Strategy `cbor:"5,keyasint,omitempty"`

	// MaxRetries bounds the retries after failures of the system, such as a crash, and separately those
	// after the program's errors that are to be retried. -1 means no limit.
	MaxRetries int `cbor:"6,keyasint"`
	// RetryExceptions has every error of the program retried.
	RetryExceptions bool `cbor:"7,keyasint,omitempty"`
	// RetryOn has only the errors retried that are registered under these names.
	RetryOn []string `cbor:"8,keyasint,omitempty"`
	// RetryBase is the wait before the first retry, or 0 for none. It doubles up to RetryMax.
	RetryBase time.Duration `cbor:"9,keyasint,omitempty"`
	RetryMax  time.Duration `cbor:"10,keyasint,omitempty"`

	// Timeout bounds each attempt, or for a call of an actor the time since it was submitted. 0 means no
	// limit.
	Timeout time.Duration `cbor:"11,keyasint,omitempty"`
	// PendingTimeout bounds the wait for a place. 0 means no limit.
	PendingTimeout time.Duration `cbor:"12,keyasint,omitempty"`
	// Priority orders a job's tasks that wait for room, or a user's submitted jobs. The higher goes first.
	Priority int `cbor:"13,keyasint,omitempty"`

	// NumReturns is 1 for an ordinary result, and 0 if no result is kept. Above 1, the task returns that
	// many values. Each becomes an object of its own, called a part, and the task's result is a composite
	// that contains them all (see Parts).
	NumReturns int `cbor:"14,keyasint"`

	// Generator says that the task yields its results one by one, as a stream.
	Generator bool `cbor:"15,keyasint,omitempty"`

	// FixedYields says that a generator yields exactly NumReturns items, which become ready together when it
	// ends.
	FixedYields bool `cbor:"16,keyasint,omitempty"`

	// BackpressureItems and BackpressureBytes bound the items of a generator that no consumer has taken.
	// At either bound the generator waits.
	BackpressureItems int   `cbor:"17,keyasint,omitempty"`
	BackpressureBytes int64 `cbor:"18,keyasint,omitempty"`
	// NoEvents says that the tasks leave no task events.
	NoEvents bool `cbor:"19,keyasint,omitempty"`
	// Name is shown in place of the function's name, unless it is "".
	Name string `cbor:"20,keyasint,omitempty"`

	// Env has environment variables for the worker. Tasks share workers only if they are equal: see
	// EnvKey.
	Env map[string]string `cbor:"21,keyasint,omitempty"`
	// MaxCalls is the number of tasks after which a worker is replaced. 0 means never.
	MaxCalls int `cbor:"22,keyasint,omitempty"`
	// Memoize lets a task take the result of an earlier, equal call instead of running.
	Memoize bool `cbor:"23,keyasint,omitempty"`

	// OnePart goes with a NumReturns of 1. It says that the result is nevertheless a composite, of one part.
	OnePart bool `cbor:"24,keyasint,omitempty"`

	// At most one of these is set. They say that a call creates an actor, calls a method of one, or is
	// answered by the job's owner itself. With none, it is an ordinary task.
	Actor   *ActorOptions  `cbor:"25,keyasint,omitempty"`
	Method  *MethodOptions `cbor:"26,keyasint,omitempty"`
	Request *Request       `cbor:"27,keyasint,omitempty"`

	// Group is the placement group from which the tasks take their resources. If it is nil, they take
	// them from a peer directly.
	Group *Membership `cbor:"28,keyasint,omitempty"`

	// MaxConcurrent bounds the calls of the function that run at once in the job. 0 means no bound. Calls
	// with the same LimitOf count together. If the SDK leaves it empty, it is the function's name.
	MaxConcurrent int    `cbor:"29,keyasint,omitempty" joblog:"-"`
	LimitOf       string `cbor:"30,keyasint,omitempty" joblog:"-"`

	// Origin tells the function's code from other code that has the same name, or is given the same Name.
	// It may be empty.
	Origin string `cbor:"31,keyasint,omitempty" joblog:"-"`
}

// Parts is the number of objects that a task's result contains as its parts. It is 0 unless that result is a
// composite.
func (o *Options) Parts() int {
	if o.NumReturns > 1 || o.OnePart {
		return o.NumReturns
	}
	return 0
}

// DefaultOptions are the options of a task that sets none.
func DefaultOptions() Options {
	return Options{CPU: Unit, MaxRetries: 3, NumReturns: 1, RetryMax: 30 * time.Second}
}

// Default backpressure of a generator that sets none.
const (
	DefaultBackpressureItems = 64
	DefaultBackpressureBytes = 16 << 20
)

// DefaultExpiry is the time without use after which a detached job ends, unless its program has chosen another. With
// the default, a job that keeps an object never ends so.
const DefaultExpiry = 7 * 24 * time.Hour

// ImportsVariable in the Env of a class lists the Python packages that its worker may have imported in advance.
const ImportsVariable = "RAYGO_IMPORTS"

// SharedModulesVariable in the Env of a class lists the Python modules that its workers share with their fork server.
const SharedModulesVariable = "RAYGO_SHARED_MODULES"

// PerPeerVariable in the Env of a class is "LIMIT NAME". A peer starts a task or an actor of the class only while it
// runs fewer than LIMIT with that NAME.
const PerPeerVariable = "RAYGO_PER_PEER"

// EnvKey is a canonical text of an environment: equal maps have equal keys.
// Workers are not shared across keys. ImportsVariable is left out, since it changes no result.
func EnvKey(env map[string]string) string {
	if len(env) == 0 {
		return ""
	}
	var b strings.Builder
	for _, k := range slices.Sorted(maps.Keys(env)) {
		if k == ImportsVariable {
			continue
		}
		b.WriteString(k)
		b.WriteByte('=')
		b.WriteString(env[k])
		b.WriteByte(0)
	}
	return b.String()
}

// InRange reports whether the amounts and counts are ones that a peer can work with. The SDKs check
// each option with a better message; a peer checks this, because it trusts no sender.
func (o *Options) InRange() bool {
	for _, amount := range o.Custom {
		if amount < 0 {
			return false
		}
	}
	amountsFit := o.CPU >= 0 && o.GPU >= 0 && o.Memory >= 0 && o.MaxConcurrent >= 0
	return amountsFit && o.NumReturns >= 0 && o.NumReturns <= MaxReturns && o.actorsInRange() && o.groupsInRange()
}

// HasDefaultBackpressure reports whether a generator has the default limits, which give way to work that waits.
func (o *Options) HasDefaultBackpressure() bool {
	return !o.FixedYields && o.BackpressureItems == DefaultBackpressureItems &&
		o.BackpressureBytes == DefaultBackpressureBytes
}
