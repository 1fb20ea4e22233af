package sched

import (
	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// The types of package msg.
type (
	Effect        = msg.Effect
	StartWorker   = msg.StartWorker
	StopWorker    = msg.StopWorker
	Execute       = msg.Execute
	Fetch         = msg.Fetch
	Unpin         = msg.Unpin
	Memo          = msg.Memo
	MemoKeep      = msg.MemoKeep
	Resume        = msg.Resume
	Recall        = msg.Recall
	Stop          = msg.Stop
	Notify        = msg.Notify
	StreamState   = msg.StreamState
	Credit        = msg.Credit
	Cancelled     = msg.Cancelled
	Limits        = msg.Limits
	CancelOutcome = msg.CancelOutcome
	Delete        = msg.Delete
	Ended         = msg.Ended
	JobDone       = msg.JobDone
	Send          = msg.Send
	JobOpened     = msg.JobOpened
	JobTook       = msg.JobTook
	JobGuarded    = msg.JobGuarded
	JobMoved      = msg.JobMoved
	ClassKnown    = msg.ClassKnown
	CopyHere      = msg.CopyHere
	Decided       = msg.Decided
	Warn          = msg.Warn
	OOMKill       = msg.OOMKill
	ClassID       = msg.ClassID
	WorkerID      = msg.WorkerID
	Event         = msg.Event
	JobStarted    = msg.JobStarted
	JobAttached   = msg.JobAttached
	JobEnded      = msg.JobEnded
	ProcGone      = msg.ProcGone
	ClassDefined  = msg.ClassDefined
	Submit        = msg.Submit
	Put           = msg.Put
	Want          = msg.Want
	Borrow        = msg.Borrow
	Release       = msg.Release
	Status        = msg.Status
	Result        = msg.Result
	Yield         = msg.Yield
	Started       = msg.Started
	Blocked       = msg.Blocked
	Unblocked     = msg.Unblocked
	Returned      = msg.Returned
	Mark          = msg.Mark
	Cancel        = msg.Cancel
	Span          = msg.Span
	StreamOpen    = msg.StreamOpen
	StreamTaken   = msg.StreamTaken
	StreamClose   = msg.StreamClose
	WorkerStarted = msg.WorkerStarted
	WorkerFailed  = msg.WorkerFailed
	WorkerGone    = msg.WorkerGone
	KillForMemory = msg.KillForMemory
	ArgsReady     = msg.ArgsReady
	ArgsWait      = msg.ArgsWait
	ArgsFailed    = msg.ArgsFailed
	MemoAnswer    = msg.MemoAnswer
	ObjectLost    = msg.ObjectLost
	PeerUp        = msg.PeerUp
	PeerDown      = msg.PeerDown
	PeerDead      = msg.PeerDead
	JobShown      = msg.JobShown
	HandOver      = msg.HandOver
	PeerStats     = msg.PeerStats
	Received      = msg.Received
	ProgramHere   = msg.ProgramHere
	StoreUsed     = msg.StoreUsed
	Copied        = msg.Copied
	Evicted       = msg.Evicted
	Named         = msg.Named
	FetchLost     = msg.FetchLost
	Replicate     = msg.Replicate
	Drain         = msg.Drain
	Tick          = msg.Tick
	GuardedBy     = msg.GuardedBy
	Guard         = msg.Guard
	ObjectRecord  = msg.ObjectRecord
	TaskRecord    = msg.TaskRecord
	PendingRecord = msg.PendingRecord
	LineageRecord = msg.LineageRecord
	StreamRecord  = msg.StreamRecord
	Guarded       = msg.Guarded
	Safe          = msg.Safe
	TakeNow       = msg.TakeNow
	JobTaken      = msg.JobTaken
	Rejoin        = msg.Rejoin
	ProcHolds     = msg.ProcHolds
	HeldRef       = msg.HeldRef
	Await         = msg.Await
	HeldTask      = msg.HeldTask
	Message       = msg.Message
	JobOpen       = msg.JobOpen
	JobOver       = msg.JobOver
	ClassOf       = msg.ClassOf
	Call          = msg.Call
	Bid           = msg.Bid
	Assign        = msg.Assign
	Assigned      = msg.Assigned
	Source        = msg.Source
	Free          = msg.Free
	Done          = msg.Done
	Stand         = msg.Stand
	TaskResult    = msg.TaskResult
	Yielded       = msg.Yielded
	StopTask      = msg.StopTask
	RecallTasks   = msg.RecallTasks
	CreditTask    = msg.CreditTask
	ProcJoined    = msg.ProcJoined
	ProcLeft      = msg.ProcLeft
	Holds         = msg.Holds
	Drops         = msg.Drops
	NamedAs       = msg.NamedAs
	FreeObjects   = msg.FreeObjects
	CopyObject    = msg.CopyObject
	Leaving       = msg.Leaving
	RollCall      = msg.RollCall
	Present       = msg.Present
	Request       = msg.Request
	Answer        = msg.Answer
	ValueKind     = msg.ValueKind
	Value         = msg.Value
	Outcome       = msg.Outcome
	Resolved      = msg.Resolved
)

// The constants of package msg.
const (
	NeverStarted     = msg.NeverStarted
	Stopped          = msg.Stopped
	AlreadyDone      = msg.AlreadyDone
	Unreachable      = msg.Unreachable
	StatusOK         = msg.StatusOK
	StatusFailed     = msg.StatusFailed
	StatusRetry      = msg.StatusRetry
	StatusNotStarted = msg.StatusNotStarted
	StatusCancelled  = msg.StatusCancelled
	StatusDied       = msg.StatusDied
	None             = msg.None
	Inline           = msg.Inline
	Stored           = msg.Stored
	Failed           = msg.Failed
	Composite        = msg.Composite
)

func failed(f *raygo.Failure) Value { return msg.Fail(f) }

func sound(v Value) Value { return msg.Sound(v) }
