package job

import (
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Entry is one fact in a job's log. The types are those of this file, and the records that Snapshot
// yields. Their fields are encoded by position: add new ones at the end.
type Entry interface{ apply(s *State) }

// Entries about the job as a whole.
type (
	// Start is the first entry.
	Start struct {
		// Driver is the process that began the job. Detached says that the job outlives it.
		Driver   model.ProcID
		Detached bool

		// Expire is how long a detached job is kept while nobody uses it. 0 means for ever.
		Expire time.Duration

		// Info is what the job's executors are told of it. The core never reads it.
		Info []byte

		// Builds are the platforms that the job's program runs on. If it is empty, it runs on all.
		Builds []string

		// NoLineage says that lost objects are not made again.
		NoLineage bool

		// LaterRules is the job's version of Rules, less one. Logs of version 1 lack the field.
		LaterRules uint32
	}

	// Elect says which peer owns the job from here on.
	Elect struct {
		Peer string
		Term uint64
	}

	// Share says that the owner has met another peer. From here on the job keeps lineage.
	Share struct{}

	// Define adds a class. Classes are numbered in the order of their entries, from 1: see NextClass.
	Define struct {
		Function string
		Options  model.Options

		// Def is the class as the core's caller has encoded it. The core does not decode it.
		Def []byte
	}

	// PeerLost says that a peer is gone, and with it its copies, processes and attempts.
	PeerLost struct{ Peer, Reason string }
)

// Entries about what processes do. Most are the requests of package msg as they came.
type (
	// Join attaches a process.
	Join struct {
		Proc model.ProcID
		Peer string
	}

	// Leave says that a process has ended. What it held is released, unless it is the job's first driver
	// or a driver that may attach again: see State.leave.
	Leave struct{ Proc model.ProcID }

	// Submit adds a task. Its Class is the job's own number.
	Submit struct {
		msg.Submit

		// Created is when the owner took the call, in Unix nanoseconds.
		Created int64

		// Excess says that the job had too many calls already, so this one counts in State.Excess
		// too.
		Excess bool

		// Refused is why the task fails at once, or nil if it is accepted.
		Refused *model.Failure

		// Upgrades is the actor that is to move to the class, or nil. No task is made then.
		Upgrades *model.TaskID
	}

	// Put adds an object whose value a process supplies.
	Put msg.Put
	// Borrow adds holds of a process on objects, which keep them from being freed.
	Borrow msg.Borrow
	// Release takes such holds away.
	Release msg.Release
	// Want says that a process waits for objects. Those that are lost are made again.
	Want msg.Want
	// Cancel cancels a task, or the calls of a context.
	Cancel msg.Cancel
	// StreamOpen adds a consumer to a stream.
	StreamOpen msg.StreamOpen
	// StreamTaken says how many items were consumed.
	StreamTaken msg.StreamTaken
	// StreamClose says that a process lets go of a stream.
	StreamClose msg.StreamClose
	// FetchLost says that a process could not fetch an object.
	FetchLost msg.FetchLost
)

// Entries about tasks.
type (
	// Give hands a ready task to a peer under a new award.
	Give struct {
		Task model.TaskID
		Peer string
	}

	// Yield is a peer's report of a generator's item.
	Yield struct {
		Peer string
		msg.Yielded

		// Time is when the report of a checkpoint came, in Unix nanoseconds. For any other item it
		// holds the digest: see digest.go.
		Time int64
	}

	// End is a peer's report that it has a task no more.
	End struct {
		Peer string
		msg.TaskResult

		// Elsewhere says that other peers could run the task. A task that failed for a full store
		// is then tried again.
		Elsewhere bool

		// Time is when the report came, in Unix nanoseconds. It is set only if the report has a
		// checkpoint.
		Time int64
	}

	// Reuse finishes a ready task with the result of an equal call, if that still exists.
	Reuse struct {
		Task  model.TaskID
		Value msg.Value
	}

	// Stall makes a ready task wait until its lost arguments have been made again.
	Stall struct{ Task model.TaskID }

	// Abort fails a task for which there is no place.
	Abort struct {
		Task model.TaskID
		Why  model.Failure
	}

	// Overdue says that a cancelled attempt has not stopped in time. The task is settled without it.
	Overdue msg.Mark
)

// Entries about the bytes of stored objects.
type (
	// Copy says that a peer has a copy.
	Copy struct {
		Object model.ObjectID
		Peer   string

		// Keeps says that the peer does not drop the copy when its memory is short.
		Keeps bool
	}

	// Drop says that a peer has no copy.
	Drop struct {
		Object model.ObjectID
		Peer   string
	}

	// Damage says that the owner's copy cannot be read.
	Damage msg.ObjectLost

	// Name records the content hash (CID) of an object, as a holder has reported it.
	Name struct {
		Object    model.ObjectID
		Peer, CID string
	}

	// Replicate says how many copies there are to be.
	Replicate struct {
		Object model.ObjectID
		Copies int
	}

	// Remind tells the processes that could not fetch an object to try again.
	Remind struct{ Object model.ObjectID }
)
