package raygo

import "time"

// HandleIndex is the index of the object that stands for an actor. An actor has the ID of the task that
// creates it. Whoever holds this object of that task has a handle, and when nobody does the actor ends.
const HandleIndex = StreamIndex - 1

// Limits on actors.
const (
	MaxName        = 1 << 10  // bytes of a name or a namespace
	MaxMeta        = 64 << 10 // bytes of ActorOptions.Meta
	MaxConcurrency = 1 << 20  // calls that one group of an actor runs at once
)

// ActorShutdown is how long an actor may take for an orderly end. Then its process is killed.
const ActorShutdown = 30 * time.Second

// ActorOptions make a class that of a constructor. Its task does not end when the constructor returns,
// but keeps its worker and its resources for the life of the actor. Options.MaxRetries counts restarts.
type ActorOptions struct {
	Class       string `cbor:"1,keyasint,omitempty"` // the name of its type, for people
	Name        string `cbor:"2,keyasint,omitempty"` // unique in its namespace among living actors
	Namespace   string `cbor:"3,keyasint,omitempty"` // "" is the job's own
	GetIfExists bool   `cbor:"4,keyasint,omitempty"` // a living actor of that name is the answer, not an error
	KeepAlive   bool   `cbor:"5,keyasint,omitempty"` // it needs no handle, and outlives its creator

	Concurrency int            `cbor:"6,keyasint,omitempty"` // calls at once in the default group; 0 is 1
	Groups      map[string]int `cbor:"7,keyasint,omitempty"` // the same for other concurrency groups
	Unordered   bool           `cbor:"8,keyasint,omitempty"` // a call need not wait for its caller's earlier ones

	NeedsCPU bool   `cbor:"9,keyasint,omitempty"`  // it holds no CPU, but goes only to a peer that has some
	Meta     []byte `cbor:"10,keyasint,omitempty"` // what an SDK needs to make a handle; peers do not read it

	// ProxyOf is set by a peer, for an actor that passes calls on to this one of another job. Programs
	// never see a proxy: their handles name the actor itself.
	ProxyOf *TaskID `cbor:"11,keyasint,omitempty"`

	// Checkpoint has the state saved: every CheckpointEvery, or with each call if that is 0.
	Checkpoint      bool          `cbor:"14,keyasint,omitempty"`
	CheckpointEvery time.Duration `cbor:"15,keyasint,omitempty"`

	// Revives has it start again after its last handle has gone, if a result of it has to be made again.
	Revives bool `cbor:"16,keyasint,omitempty"`
	// HoldsDrain has a peer that drains wait for its end, as for a task's. Its program replaces it first.
	HoldsDrain bool `cbor:"17,keyasint,omitempty"`
}

// Revives reports whether the options are those of an actor that can start again for a lost result. One
// with a name cannot, since another may have that name by then.
func (o *Options) Revives() bool {
	return o.Actor != nil && o.Actor.Revives && o.Actor.Name == "" && !o.Actor.Checkpoint
}

// Extended reports whether the options have a field that the last release cannot read in a job's log.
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
	Group string `cbor:"1,keyasint,omitempty"` // its concurrency group; "" is the default one

	// Caller is set by a driver that has attached to its job again, to the ID that it had first. Its
	// sequence numbers go on, so its calls stay behind those that it made before.
	Caller ProcID `cbor:"2,keyasint,omitempty"`

	// ReadOnly tells the worker that the call needs no checkpoint.
	ReadOnly bool `cbor:"5,keyasint,omitempty" joblog:"-"`
}

// Op is what a Request asks for.
type Op uint8

// The operations. Their numbers are on the wire.
const (
	OpFindActor    Op = 1 // by Name and Namespace
	OpKillActor    Op = 2 // the first nested ref is its handle; a Name says that it has lost that
	OpRestartActor Op = 3 // the same, but it may restart
	OpNamedActors  Op = 4 // lists the names of living actors
)

// Request makes a class one whose calls run nowhere: the job's owner answers them itself, as result 0.
// So they keep their order among a process's other calls, and survive a change of owner as those do.
type Request struct {
	Op        Op     `cbor:"1,keyasint"`
	Name      string `cbor:"2,keyasint,omitempty"`
	Namespace string `cbor:"3,keyasint,omitempty"`

	Group *GroupOptions `cbor:"16,keyasint,omitempty"` // OpCreateGroup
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
