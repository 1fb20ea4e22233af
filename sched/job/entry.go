package job

import (
	"time"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// Entry is one fact in a job's log. The types are those of this file, and the records that Snapshot
// yields. Their fields are encoded by position: add new ones at the end.
type Entry interface{ apply(s *State) }

// Entries about the job as a whole.
type (
	// Start is the first entry.
	Start struct {
		Driver   raygo.ProcID
		Detached bool
		Expire   time.Duration // how long a detached job is kept while nobody uses it; 0: for ever
		Info     []byte        // what its executors are told
		Builds   []string      // platforms that its program runs on; none means all

		NoLineage bool // lost objects are not made again

		// LaterRules is the job's version of Rules, less one. A zero is not written, so the first release
		// reads the logs of the first rules.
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
		Options  raygo.Options
		Def      []byte // the caller's own description
	}

	// PeerLost says that a peer is gone, and with it its copies, processes and attempts.
	PeerLost struct{ Peer, Reason string }
)

// Entries about what processes do. Most are the requests of package msg as they came.
type (
	// Join attaches a process.
	Join struct {
		Proc raygo.ProcID
		Peer string
	}

	// Leave says that a process has ended. What it held is released, unless it is the first driver.
	Leave struct{ Proc raygo.ProcID }

	// Submit adds a task. Its Class is the job's own number.
	Submit struct {
		msg.Submit
		Created int64          // Unix nanoseconds
		Excess  bool           // the job had too many calls already
		Refused *raygo.Failure // why the task fails at once, if it does
	}

	// Put adds a value.
	Put msg.Put
	// Borrow adds holds on objects.
	Borrow msg.Borrow
	// Release takes holds away.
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
		Task raygo.TaskID
		Peer string
	}

	// Yield is a peer's report of a generator's item.
	Yield struct {
		Peer string
		msg.Yielded
		Time int64 // Unix nanoseconds; set only with a checkpoint
	}

	// End is a peer's report that it has a task no more.
	End struct {
		Peer string
		msg.TaskResult
		Elsewhere bool  // other peers could run the task, should this one's store be full
		Time      int64 // Unix nanoseconds; set only with a checkpoint
	}

	// Reuse finishes a ready task with the result of an equal call, if that still exists.
	Reuse struct {
		Task  raygo.TaskID
		Value msg.Value
	}

	// Stall makes a ready task wait until its lost arguments have been made again.
	Stall struct{ Task raygo.TaskID }

	// Abort fails a task for which there is no place.
	Abort struct {
		Task raygo.TaskID
		Why  raygo.Failure
	}

	// Overdue says that a cancelled attempt has not stopped in time.
	Overdue msg.Mark
)

// Entries about the bytes of stored objects.
type (
	// Copy says that a peer has a copy.
	Copy struct {
		Object raygo.ObjectID
		Peer   string
		Keeps  bool // it does not drop the copy when memory is short
	}

	// Drop says that a peer has no copy.
	Drop struct {
		Object raygo.ObjectID
		Peer   string
	}

	// Damage says that the owner's copy cannot be read.
	Damage msg.ObjectLost

	// Name is a holder's report of an object's CID.
	Name struct {
		Object    raygo.ObjectID
		Peer, CID string
	}

	// Replicate says how many copies there are to be.
	Replicate struct {
		Object raygo.ObjectID
		Copies int
	}

	// Remind tells the processes that could not fetch an object to try again.
	Remind struct{ Object raygo.ObjectID }
)
