package raygo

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
	Peer string       `cbor:"2,keyasint,omitempty"` // StrategyAffinity: a libp2p peer ID
	Soft bool         `cbor:"3,keyasint,omitempty"` // StrategyAffinity: elsewhere if that peer cannot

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
	MaxReturns  = 100_000   // parts of one task
	MaxYields   = 1_000_000 // items of one generator
	MaxArgs     = 100_000   // refs in the arguments of one task, gathered ones counted one by one
	MaxCustom   = 32        // custom resources of one task
	InlineLimit = 100 << 10 // bytes of a value that travels in a frame; larger ones are memory of the store
)

// Options is everything about a task that does not change from call to call.
// The SDK fills it in, the scheduler reads it. Zero values are the defaults
// except where DefaultOptions says otherwise. A function together with its Options is called a class.
type Options struct {
	CPU    Quantity            `cbor:"1,keyasint"`
	GPU    Quantity            `cbor:"2,keyasint,omitempty"`
	Memory int64               `cbor:"3,keyasint,omitempty"` // bytes; see raygo.Memory
	Custom map[string]Quantity `cbor:"4,keyasint,omitempty"`

	Strategy Strategy `cbor:"5,keyasint,omitempty"`

	MaxRetries      int           `cbor:"6,keyasint"`           // system failures; -1 without end
	RetryExceptions bool          `cbor:"7,keyasint,omitempty"` // retry every application failure
	RetryOn         []string      `cbor:"8,keyasint,omitempty"` // retry application failures of these registered names
	RetryBase       time.Duration `cbor:"9,keyasint,omitempty"` // first backoff; 0: at once
	RetryMax        time.Duration `cbor:"10,keyasint,omitempty"`

	Timeout        time.Duration `cbor:"11,keyasint,omitempty"` // per attempt; 0: none
	PendingTimeout time.Duration `cbor:"12,keyasint,omitempty"` // waiting for a place; 0: none
	Priority       int           `cbor:"13,keyasint,omitempty"`

	// NumReturns is 1 for an ordinary result, and 0 if no result is kept. Above 1, the task returns that
	// many values. Each becomes an object of its own, called a part, and the task's result is a composite
	// that contains them all (see Parts).
	NumReturns int `cbor:"14,keyasint"`

	Generator bool `cbor:"15,keyasint,omitempty"` // results are yielded

	// FixedYields says that a generator yields exactly NumReturns items, which become ready together when it
	// ends.
	FixedYields bool `cbor:"16,keyasint,omitempty"`

	BackpressureItems int    `cbor:"17,keyasint,omitempty"` // generator: unconsumed items before the producer waits
	BackpressureBytes int64  `cbor:"18,keyasint,omitempty"`
	NoEvents          bool   `cbor:"19,keyasint,omitempty"` // leave no task events
	Name              string `cbor:"20,keyasint,omitempty"` // what is shown; "" is the function's own

	Env      map[string]string `cbor:"21,keyasint,omitempty"`
	MaxCalls int               `cbor:"22,keyasint,omitempty"` // worker is replaced after so many; 0: never
	Memoize  bool              `cbor:"23,keyasint,omitempty"`

	// OnePart goes with a NumReturns of 1. It says that the result is nevertheless a composite, of one part.
	OnePart bool `cbor:"24,keyasint,omitempty"`

	// At most one of these is set. They say that a call creates an actor, calls a method of one, or is
	// answered by the job's owner itself. With none, it is an ordinary task.
	Actor   *ActorOptions  `cbor:"25,keyasint,omitempty"`
	Method  *MethodOptions `cbor:"26,keyasint,omitempty"`
	Request *Request       `cbor:"27,keyasint,omitempty"`

	Group *Membership `cbor:"28,keyasint,omitempty"` // nil: it takes its resources from a peer directly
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

// ImportsVariable in the Env of a class lists the Python packages that its worker may have imported in advance.
const ImportsVariable = "RAYGO_IMPORTS"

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
	amountsFit := o.CPU >= 0 && o.GPU >= 0 && o.Memory >= 0
	return amountsFit && o.NumReturns >= 0 && o.NumReturns <= MaxReturns && o.actorsInRange() && o.groupsInRange()
}
