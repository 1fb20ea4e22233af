package model

import "cmp"

// The numbers in this file travel between programs and peers, and among peers. They never change.

// Status is how an attempt ended.
type Status uint8

// The statuses of an attempt.
const (
	StatusOK         Status = 0
	StatusFailed     Status = 1 // the first outcome is the failure
	StatusRetry      Status = 2 // a failure that the task's options want retried
	StatusNotStarted Status = 3 // stopped before it began
	StatusCancelled  Status = 4 // ended after its context was cancelled
	StatusDied       Status = 5 // between peers only: its worker died, or could not run it
)

// CancelOutcome is the result of a Cancel.
type CancelOutcome uint8

// The outcomes of Cancel.
const (
	CancelNeverStarted CancelOutcome = 0
	CancelStopped      CancelOutcome = 1
	CancelAlreadyDone  CancelOutcome = 2
	CancelUnreachable  CancelOutcome = 3 // it ignores its context; its result will be discarded
)

// Format says how a value's bytes are to be read.
type Format uint8

// The formats of a value.
const (
	FormatCBOR Format = 0
	FormatRaw  Format = 1
	FormatGo   Format = 4 // Python has 2 and 3
)

// WantMode says how much of an object is wanted.
type WantMode uint8

// The modes of Want.
const (
	WantValue  WantMode = 0 // the value itself; stored bytes are pinned for the process
	WantLocal  WantMode = 1 // to know that it is ready and its bytes are on this machine
	WantExists WantMode = 2 // to know that it is ready somewhere
	WantLogged WantMode = 3 // to know that no later owner of the job will take it for unfinished; only for proxies
)

// VisitState is what a job tells a proxy that has attached in the name of a visitor: see ipc.ProxyAttach.
type VisitState uint8

// The states of a visit.
const (
	VisitOpen       VisitState = 0 // The proxy may call.
	VisitLasting    VisitState = 1 // It may call, and the actor can outlive its program.
	VisitSuperseded VisitState = 2 // A later incarnation of the proxy has attached.
)

// FullMesh is the size of the largest cluster whose peers all deal with each other. In a large one, a
// peer stays connected only to its neighbours, pings them less often, and asks a sample for bids.
// Zero stands for DefaultFullMesh.
type FullMesh int

// DefaultFullMesh is the size above which a cluster is large, unless its peers are told otherwise.
const DefaultFullMesh = 32

// IsLarge reports whether a cluster is large in which a peer has so many others.
func (f FullMesh) IsLarge(others int) bool { return others >= cmp.Or(int(f), DefaultFullMesh) }

// ForMessages is the size that counts for pings and bids. More connections make those no cheaper, so
// it is at most the default.
func (f FullMesh) ForMessages() FullMesh { return min(f, DefaultFullMesh) }
