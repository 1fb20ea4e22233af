package msg

import (
	"slices"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// A worker's call or put stays private to its peer until another process needs it or something goes wrong. That peer
// then publishes it to the job's owner. Package sched/internal/private has the design, and this file its words.

// Publishing says when a peer tells a job's owner of its workers' calls and puts.
type Publishing uint8

// The settings. Programs give the same results under all three.
const (
	// PublishAlways sends every call and put through the owner.
	PublishAlways Publishing = iota
	// PublishOnNeed keeps them private for as long as that is possible.
	PublishOnNeed
	// PublishAtRandom also publishes at random steps. It is for tests.
	PublishAtRandom
)

// A private attempt begins before its owner has given it an award, so it runs under one that no owner gives.
const (
	// FirstAward stands for the award of a task's first attempt, whatever that turns out to be.
	FirstAward uint32 = 1<<32 - 1<<16
	// UnclaimedAward names a direct call in an [Inventory], while the owner has not claimed it.
	UnclaimedAward = FirstAward - 1
)

// Detour says why a call has passed through its job's owner.
type Detour uint8

// The reasons. Their numbers are on the wire. Detours is their number.
const (
	DetourDriver Detour = iota
	DetourAtOwner
	DetourOff
	DetourCreation
	DetourCheckpoints
	DetourOptions
	DetourArguments
	DetourResult
	DetourPassedOn
	DetourOverflow
	DetourNoRoute
	DetourOutlived
	DetourCancel
	DetourFailure
	DetourFull
	Detours
)

// String ends the sentence "The call has passed through the owner because".
func (d Detour) String() string {
	return [Detours]string{
		DetourDriver:      "a driver made it",
		DetourAtOwner:     "its caller runs at the owner's peer",
		DetourOff:         "direct calls were switched off, or a peer was draining",
		DetourCreation:    "it creates an actor",
		DetourCheckpoints: "an actor with checkpoints or of another job made it or got it",
		DetourOptions:     "its options need the owner, as a placement strategy or a limit does",
		DetourArguments:   "its arguments are large, contain refs, or come from another process",
		DetourResult:      "its result is large or contains refs",
		DetourPassedOn:    "its ref was passed on before it had ended",
		DetourOverflow:    "its caller's peer could not start it soon",
		DetourNoRoute:     "there was no route to its actor, or it had to stay in order with a call through the owner",
		DetourOutlived:    "its caller ended first",
		DetourCancel:      "it was cancelled or timed out",
		DetourFailure:     "it crashed or was retried",
		DetourFull:        "its caller's peer had too many private calls or values",
	}[d]
}

// Paths counts a job's calls by the way that they have taken.
type Paths struct {
	// Direct counts those that have ended without the owner. Detours counts the others by their reason.
	Direct  int
	Detours [Detours]int
}

// Published is the part of a [Submit] that says how far a private call has come.
type Published struct {
	// Age is the time since the process made the call.
	Age time.Duration `cbor:"1,keyasint,omitempty"`

	// Peer may have begun the first attempt. It is "" if the call has not left.
	Peer string `cbor:"2,keyasint,omitempty"`
	// Incarnation is the award of the actor's creation task to which a call was sent.
	Incarnation uint32 `cbor:"3,keyasint,omitempty"`

	Stream *StreamPosition `cbor:"4,keyasint,omitempty"`
}

// StreamPosition is how far a private stream has come. Its items that are still needed were published before.
type StreamPosition struct {
	Produced uint32 `cbor:"1,keyasint,omitempty"`
	Taken    uint32 `cbor:"2,keyasint,omitempty"`
	Digest   uint64 `cbor:"3,keyasint,omitempty"`
	Ended    bool   `cbor:"4,keyasint,omitempty"`
	Failure  Value  `cbor:"5,keyasint,omitempty"`
	// Stopped says that the generator was told to stop, because nobody wants more items.
	Stopped bool `cbor:"6,keyasint,omitempty"`
}

// Inquiry asks a peer to publish an object that somebody has named and the owner does not know, with the call that
// makes it. After that the peer answers with a [Put] that is WasPrivate and has no value.
type Inquiry struct {
	Proc   model.ProcID   `cbor:"1,keyasint"`
	Object model.ObjectID `cbor:"2,keyasint"`
}

// Tally tells a job's owner how many private calls have ended since the last one.
type Tally struct {
	Job      model.JobID `cbor:"1,keyasint"`
	Finished uint32      `cbor:"2,keyasint,omitempty"`
	Failed   uint32      `cbor:"3,keyasint,omitempty"`

	// Samples has some of those calls, for the job's history. Now is the sender's clock.
	Samples []Sample `cbor:"4,keyasint,omitempty"`
	Now     int64    `cbor:"5,keyasint,omitempty"`

	// Unfinished is nil if those counts have not changed.
	Unfinished *Unfinished `cbor:"6,keyasint,omitempty"`
}

// MaxCalledActors bounds [Unfinished.Actors]. The calls of further actors count only in the totals.
const MaxCalledActors = 1 << 14

// Unfinished counts the private calls of a peer's processes that have not ended.
type Unfinished struct {
	// Calls counts all, and Given those that an executor has.
	Calls uint32 `cbor:"1,keyasint,omitempty"`
	Given uint32 `cbor:"2,keyasint,omitempty"`
	// FailWithPeer counts those that have no retries and are at no other peer.
	FailWithPeer uint32 `cbor:"3,keyasint,omitempty"`

	Actors []CalledActor `cbor:"4,keyasint,omitempty"`
}

// CalledActor is one actor's share of [Unfinished].
type CalledActor struct {
	Actor model.TaskID `cbor:"1,keyasint"`
	Calls uint32       `cbor:"2,keyasint"`
}

// Equal reports whether all counts are the same.
func (u *Unfinished) Equal(v *Unfinished) bool {
	return u.Calls == v.Calls && u.Given == v.Given && u.FailWithPeer == v.FailWithPeer &&
		slices.Equal(u.Actors, v.Actors)
}

// Sample has private calls of one class that have ended.
type Sample struct {
	Function string `cbor:"1,keyasint"`
	// Needs has only the class's resources and placement group.
	Needs model.Options `cbor:"2,keyasint"`
	Calls []PastCall    `cbor:"3,keyasint"`
}

// PastCall is a private call that has ended. Its times are in Unix nanoseconds.
type PastCall struct {
	Task   model.TaskID  `cbor:"1,keyasint"`
	Parent model.TaskID  `cbor:"2,keyasint"`
	Actor  *model.TaskID `cbor:"3,keyasint,omitempty"`
	Depth  int32         `cbor:"4,keyasint,omitempty"`
	// Peer has had the call. It is empty for the sender. PID is 0 if the call has not begun.
	Peer string `cbor:"5,keyasint,omitempty"`
	PID  int    `cbor:"6,keyasint,omitempty"`

	Created int64         `cbor:"7,keyasint"`
	Ended   int64         `cbor:"8,keyasint"`
	Run     time.Duration `cbor:"9,keyasint,omitempty"`
	Failure Value         `cbor:"10,keyasint,omitempty"`
}

// Route names the way on which one process calls one incarnation of an actor.
type Route struct {
	// ID is drawn by the caller's peer. It is new after each break.
	ID    uint64       `cbor:"1,keyasint"`
	Proc  model.ProcID `cbor:"2,keyasint"`
	Actor model.TaskID `cbor:"3,keyasint"`
}

// RouteRequestKind says what a peer wants of the owner.
type RouteRequestKind uint8

// The requests. The first four come from the caller's peer, and the others from the actor's.
const (
	// RouteOpen asks for a grant that reaches the actor's peer behind the calls which the owner has now.
	RouteOpen RouteRequestKind = iota
	// RouteInUse tells an owner of an open route, after an election or a broken link.
	RouteInUse
	// RouteUnused answers RouteQuery: all that the route still had is published.
	RouteUnused
	// RouteFlush asks for RouteFlushed, once the owner has all that the actor's peer has told it so far. The route's ID
	// is 0 in this exchange.
	RouteFlush
	// RoutePong answers RoutePing.
	RoutePong
	// RouteNoLink says that a grant is of no use, because the two peers have no link.
	RouteNoLink
	// RouteLeftovers asks what is to become of the unclaimed calls of a closed route.
	RouteLeftovers
)

// RouteRequest goes to a job's owner, in a session.
type RouteRequest struct {
	Kind  RouteRequestKind `cbor:"1,keyasint,omitempty"`
	Route Route            `cbor:"2,keyasint"`
	// Ticket numbers the requests of the kinds RouteOpen and RouteFlush. Their answers repeat it.
	Ticket uint32 `cbor:"3,keyasint,omitempty"`
	// Incarnation goes with RouteInUse.
	Incarnation uint32 `cbor:"4,keyasint,omitempty"`
}

// RouteOrderKind says what an owner tells a peer about a route.
type RouteOrderKind uint8

// The orders. The first three go to the actor's peer, and the others to the caller's.
const (
	// RouteGrant lets the caller's peer send calls to an incarnation.
	RouteGrant RouteOrderKind = iota
	// RouteDrop says that nobody will claim the calls of a closed route.
	RouteDrop
	// RoutePing is the second step of a RouteFlush.
	RoutePing
	// RouteFlushed is its last.
	RouteFlushed
	// RouteLater says that the grant has to wait for the actor or for earlier calls.
	RouteLater
	// RouteRefused says that this actor's calls go through the owner.
	RouteRefused
	// RouteEnded says that the route cannot be used, because its incarnation has ended or cannot be reached.
	RouteEnded
	// RouteFence says that the next call must not overtake those which the owner has now.
	RouteFence
	// RouteQuery asks for RouteUnused.
	RouteQuery
)

// RouteOrder comes from a job's owner. It is not repeated after a broken link.
type RouteOrder struct {
	Kind   RouteOrderKind `cbor:"1,keyasint,omitempty"`
	Route  Route          `cbor:"2,keyasint"`
	Ticket uint32         `cbor:"3,keyasint,omitempty"`

	// Peer is that of the caller, and Incarnation the award of the actor's creation task. They go with RouteGrant.
	Peer        string `cbor:"4,keyasint,omitempty"`
	Incarnation uint32 `cbor:"5,keyasint,omitempty"`
}

// RouteOpened tells a caller's peer that the actor's peer has got a grant.
type RouteOpened struct {
	Route       Route  `cbor:"1,keyasint"`
	Ticket      uint32 `cbor:"2,keyasint"`
	Incarnation uint32 `cbor:"3,keyasint"`
	// Unordered is the actor's option of that name.
	Unordered bool `cbor:"4,keyasint,omitempty"`
}

// RouteClass defines a class for one route, before its first call there.
type RouteClass struct {
	Route uint64  `cbor:"1,keyasint"`
	Class ClassOf `cbor:"2,keyasint"`
}

// DirectCalls goes from a caller's peer to an actor's. Nothing on a route is ever sent twice.
type DirectCalls struct {
	Job   model.JobID  `cbor:"1,keyasint"`
	Route uint64       `cbor:"2,keyasint"`
	Calls []DirectCall `cbor:"3,keyasint,omitempty"`
	Acks  []DirectAck  `cbor:"4,keyasint,omitempty"`

	// WantsReceipt asks for DirectAnswers at once.
	WantsReceipt bool `cbor:"5,keyasint,omitempty"`
	// Closed says that the route has ended, and that its unfinished calls are published.
	Closed bool `cbor:"6,keyasint,omitempty"`
}

// DirectCall is one call on a route. Class is the number in a [RouteClass].
type DirectCall struct {
	Class ClassID  `cbor:"1,keyasint"`
	Call  Assigned `cbor:"2,keyasint"`
}

// DirectAck says what a caller's peer has of one call, so that the actor's peer need keep that no longer.
type DirectAck struct {
	Task model.TaskID `cbor:"1,keyasint"`
	// Done says that it has all.
	Done bool `cbor:"2,keyasint,omitempty"`

	// Items counts a generator's items that it has, and Taken is the generator's credit.
	Items uint32 `cbor:"3,keyasint,omitempty"`
	Taken uint32 `cbor:"4,keyasint,omitempty"`
	// Stop says that nobody wants more items.
	Stop bool `cbor:"5,keyasint,omitempty"`

	// Store takes back the call's Carry: its further medium results are to stay in their store.
	Store bool `cbor:"6,keyasint,omitempty"`
}

// DirectAnswers goes from an actor's peer to a caller's. Its fields apply in their order.
type DirectAnswers struct {
	Job   model.JobID `cbor:"1,keyasint"`
	Route uint64      `cbor:"2,keyasint"`
	// Received counts the route's calls that have reached the actor.
	Received uint64 `cbor:"3,keyasint,omitempty"`

	Items   []Yielded    `cbor:"4,keyasint,omitempty"`
	Results []TaskResult `cbor:"5,keyasint,omitempty"`
	// Publish lists calls whose further items and result only the owner can take.
	Publish []model.TaskID `cbor:"6,keyasint,omitempty"`

	// WantsAcks asks for the open acks at once.
	WantsAcks bool `cbor:"7,keyasint,omitempty"`
	// Closed says that the route has ended. Calls beyond Received have not run, and will not.
	Closed bool `cbor:"8,keyasint,omitempty"`

	// Finished and Failed are the sender's next [Tally]. They travel with results, so that the owner has them
	// when it hears of anything that has followed from those.
	Finished uint32 `cbor:"9,keyasint,omitempty"`
	Failed   uint32 `cbor:"10,keyasint,omitempty"`

	// Busy says that the actor has more calls than it can run, in the concurrency group of the route's last call.
	Busy bool `cbor:"11,keyasint,omitempty"`
}

// UnknownCount is DirectAnswers.Received for a route of which the sender has no record. Any call may have run.
const UnknownCount = 1<<64 - 1

// Ownerless answers a [Rejoin] that seeks an owner: the sender follows the job's log, and has no link to its leader.
type Ownerless struct {
	Job model.JobID `cbor:"1,keyasint"`
}

func (*Inquiry) message()       {}
func (*Tally) message()         {}
func (*RouteRequest) message()  {}
func (*RouteOrder) message()    {}
func (*RouteOpened) message()   {}
func (*RouteClass) message()    {}
func (*DirectCalls) message()   {}
func (*DirectAnswers) message() {}
func (*Ownerless) message()     {}
