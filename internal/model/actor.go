package model

import "time"

// HandleIndex is the index of the object that stands for an actor. An actor has the ID of the task that
// creates it. Whoever holds this object of that task has a handle, and when nobody does the actor ends.
const HandleIndex = StreamIndex - 1

// Limits on actors.
const (
	// MaxName bounds the bytes of a name or a namespace.
	MaxName = 1 << 10
	// MaxMeta bounds the bytes of ActorOptions.Meta.
	MaxMeta = 64 << 10
	// MaxConcurrency bounds the calls that one concurrency group of an actor runs at once.
	MaxConcurrency = 1 << 20
)

// ActorShutdown is how long an actor may take for an orderly end. Then its process is killed.
const ActorShutdown = 30 * time.Second

// ActorOptions make a class that of a constructor. Its task does not end when the constructor returns,
// but keeps its worker and its resources for the life of the actor. Options.MaxRetries counts restarts.
type ActorOptions struct {
	// Class is the name of the actor's type, for people.
	Class string `cbor:"1,keyasint,omitempty"`
	// Name is unique among the living actors of its namespace. It is "" for an actor without a name.
	Name string `cbor:"2,keyasint,omitempty"`
	// Namespace is the namespace of Name. "" stands for the job's own.
	Namespace string `cbor:"3,keyasint,omitempty"`
	// GetIfExists makes a living actor of that name the answer, where it would be an error.
	GetIfExists bool `cbor:"4,keyasint,omitempty"`
	// KeepAlive makes a detached actor, which needs no handle and outlives its creator.
	KeepAlive bool `cbor:"5,keyasint,omitempty"`

	// Concurrency is how many calls of the default concurrency group run at once. 0 means 1.
	Concurrency int `cbor:"6,keyasint,omitempty"`
	// Groups has the same limit for each other concurrency group, by name.
	Groups map[string]int `cbor:"7,keyasint,omitempty"`
	// Unordered says that a call need not wait for its caller's earlier ones.
	Unordered bool `cbor:"8,keyasint,omitempty"`

	// NeedsCPU says that the actor goes only to a peer that has CPUs, although it holds none.
	NeedsCPU bool `cbor:"9,keyasint,omitempty"`
	// Meta is what an SDK needs to make a handle. Peers do not read it.
	Meta []byte `cbor:"10,keyasint,omitempty"`

	// ProxyOf is set by a peer, for an actor that passes calls on to this one of another job. Programs
	// never see a proxy: their handles name the actor itself.
	ProxyOf *TaskID `cbor:"11,keyasint,omitempty"`

	// Checkpoint has the actor's state saved: every CheckpointEvery, or with each call if that is 0.
	Checkpoint      bool          `cbor:"14,keyasint,omitempty"`
	CheckpointEvery time.Duration `cbor:"15,keyasint,omitempty"`

	// Revives lets the actor start again after its last handle has gone, if one of its results is lost
	// and has to be made again.
	Revives bool `cbor:"16,keyasint,omitempty"`
	// HoldsDrain makes a draining peer wait for the actor's end, as it does for a task's. It is for an
	// actor that its program replaces before it ends it.
	HoldsDrain bool `cbor:"17,keyasint,omitempty"`
	// OfJob says that the actor serves its whole job, and does not end with the actor that has created it.
	// The owner acts on it before it logs the actor.
	OfJob bool `cbor:"18,keyasint,omitempty" joblog:"-"`
}

// Revives reports whether the options are those of an actor that can start again for a lost result. One
// with a name cannot, since another may have that name by then.
func (o *Options) Revives() bool {
	return o.Actor != nil && o.Actor.Revives && o.Actor.Name == "" && !o.Actor.Checkpoint
}

// Extended reports whether the options have a field that 0.2.0 cannot read in a job's log.
func (o *Options) Extended() bool {
	return o.Actor != nil && (o.Actor.Checkpoint || o.Actor.Revives || o.Actor.HoldsDrain)
}

// IsProxy reports whether the actor stands for one of another job.
func (o *ActorOptions) IsProxy() bool { return o.ProxyOf != nil }

// ConcurrencyOf is how many calls of a concurrency group run at once.
func (o *ActorOptions) ConcurrencyOf(group string) int {
	if group == "" || o.IsProxy() {
		return max(1, o.Concurrency)
	}
	return max(1, o.Groups[group])
}

// MethodOptions make a class that of a method. The first ref nested in a call's arguments is the handle
// of the actor that runs it. A call takes no resources of its own.
type MethodOptions struct {
	// Group is the concurrency group in which the calls run. "" is the default one.
	Group string `cbor:"1,keyasint,omitempty"`

	// Caller is set by a driver that has attached to its job again, to the ID that it had first. Its
	// sequence numbers go on, so its calls stay behind those that it made before.
	Caller ProcID `cbor:"2,keyasint,omitempty"`

	// ReadOnly tells the worker that the call needs no checkpoint.
	ReadOnly bool `cbor:"5,keyasint,omitempty" joblog:"-"`

	// AllOutput shows a caller from another job all that the actor's job prints from then on.
	AllOutput bool `cbor:"6,keyasint,omitempty" joblog:"-"`
}

// Op is what a Request asks for.
type Op uint8

// The operations. Their numbers are on the wire.
const (
	// OpFindActor finds an actor by Name and Namespace.
	OpFindActor Op = 1
	// OpKillActor kills the actor whose handle is the first nested ref. If Name is set, the cause is
	// that the actor has lost that name to another.
	OpKillActor Op = 2
	// OpRestartActor is like OpKillActor, but the actor restarts if it has a restart left.
	OpRestartActor Op = 3
	// OpNamedActors lists the names of living actors.
	OpNamedActors Op = 4
	// OpActorClass returns the encoded class of the constructor of the actor whose handle is the first nested ref.
	OpActorClass Op = 5
)

// UpgradeVariable in the Env of a constructor's class has the ID of an actor. A call of that class makes no actor. It
// moves this one to the class, and its result 0 is empty once that is done: see sched/internal/job/upgrade.go.
const UpgradeVariable = "RAYGO_UPGRADE_OF"

// Upgrades returns the actor that UpgradeVariable names, or nil.
func (o *Options) Upgrades() *TaskID {
	if o.Actor == nil || o.Env[UpgradeVariable] == "" {
		return nil
	}
	actor, _ := ParseTaskID(o.Env[UpgradeVariable]) // A bad ID names no actor.
	return &actor
}

// Request makes a class one whose calls run nowhere: the job's owner answers them itself, as result 0.
// So they keep their order among a process's other calls, and survive a change of owner as those do.
type Request struct {
	Op        Op     `cbor:"1,keyasint"`
	Name      string `cbor:"2,keyasint,omitempty"`
	Namespace string `cbor:"3,keyasint,omitempty"`

	// Group describes the placement group that OpCreateGroup creates.
	Group *GroupOptions `cbor:"16,keyasint,omitempty"`
}

// Plain reports whether the options are those of an ordinary task, which peers of every release can run.
func (o *Options) Plain() bool {
	return o.Actor == nil && o.Method == nil && o.Request == nil && o.Group == nil
}

// Outlives reports whether a call of the class makes something that outlives its program.
func (o *Options) Outlives() bool {
	if r := o.Request; r != nil {
		return r.Group != nil && r.Group.KeepAlive
	}
	return o.Actor != nil && o.Actor.KeepAlive
}

// actorsInRange is the part of InRange for actors, their methods and requests.
func (o *Options) actorsInRange() bool {
	switch {
	case o.Actor != nil:
		oneResult := !o.Generator && o.Parts() == 0
		lasts := !o.Memoize && o.Timeout == 0
		return o.Method == nil && o.Request == nil && oneResult && lasts && o.Actor.inRange()
	case o.Method != nil:
		return o.Request == nil && !o.Memoize && len(o.Method.Group) <= MaxName
	case o.Request != nil:
		oneResult := !o.Generator && o.Parts() == 0
		return oneResult && len(o.Request.Name) <= MaxName && len(o.Request.Namespace) <= MaxName
	}
	return true
}

func (o *ActorOptions) inRange() bool {
	for _, n := range o.Groups {
		if n < 0 || n > MaxConcurrency {
			return false
		}
	}
	namesFit := max(len(o.Class), len(o.Name), len(o.Namespace)) <= MaxName
	return namesFit && o.CheckpointEvery >= 0 &&
		len(o.Meta) <= MaxMeta && o.Concurrency >= 0 && o.Concurrency <= MaxConcurrency
}

// The indices of the outcomes that are an actor's state. They name no object. See internal/ipc/checkpoint.go.
const (
	CheckpointIndex     = HandleIndex - 1 // The actor goes on after it.
	LastCheckpointIndex = HandleIndex - 2 // The incarnation begins no more calls.
)

// What a peer asks of an actor with checkpoints, as the credit of its constructor's task.
const (
	AskCheckpoint     uint32 = 1
	AskLastCheckpoint uint32 = 2
)

// Checkpoints reports whether the options are those of an actor that saves its state.
func (o *Options) Checkpoints() bool { return o.Actor != nil && o.Actor.Checkpoint }

// OpPromise makes an object without a value for each nested ID that the job does not have. The asking process
// holds these, and gives each its value with a Put. Those that it leaves without one fail. An actor's handle gets
// no value and no such hold. The answer has all the IDs nested in it, and a byte for each: 1 if it is new.
const OpPromise Op = 24
