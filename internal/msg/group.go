package msg

import (
	"time"

	"github.com/raygo/raygo/internal/model"
)

// What is said about placement groups. Package sched/internal/gang has the
// protocol.

// The states of a placement group. The names are those of Ray's state API.
const (
	GroupPending      = "PENDING"
	GroupCreated      = "CREATED"
	GroupRescheduling = "RESCHEDULING"
	GroupRemoved      = "REMOVED"
)

// Group describes a placement group, as the owner of its job knows it.
type Group struct {
	ID model.TaskID
	// Request has the group's name and options. It is shared, and must not be changed.
	Request *model.Request
	State   string
	// At has the peer of each bundle, or "" for a bundle that has none.
	At []string

	// Reason says why the group lacks bundles, or why it was removed.
	Reason string

	// Infeasible says that the peers could not hold the group even if they were idle. TooLarge says
	// that no single peer could hold one of its bundles, with those that must be at the same peer.
	Infeasible bool
	TooLarge   bool

	Created time.Time
	// Latency is the time from its creation until all its bundles were first reserved.
	Latency time.Duration
	// Repairs counts how often lost bundles were placed again.
	Repairs int
}

// GroupsEnded is the record of the placement groups of a job that has ended.
type GroupsEnded struct {
	Job    model.JobID
	Groups []Group
}

// WatchGroup says that a job that this peer owns uses a placement group of another job. The answer is a
// GroupSeen every so often, for as long as sched.Core.Watches says so.
type WatchGroup struct {
	Job   model.JobID
	Group model.TaskID
}

// GroupSeen says where the bundles of such a group are. With none, the job's user has no such group.
type GroupSeen struct {
	Job     model.JobID
	Group   model.TaskID
	Bundles []model.Bundle
	// At has the peer of each bundle, or "" for a bundle that has none.
	At []string
}

// JobBelongs names the user of a job that is open here. Only jobs of one user share placement groups.
type JobBelongs struct {
	Job  model.JobID
	User string

	// FormerUser is the user that the same submitter counted as in 0.2.0, or "" if that is
	// User too. The job may use that user's groups too.
	FormerUser string

	// Priority ranks the job among those of its user. The higher goes first.
	Priority int

	// Devices are those that the environment of the job's driver names, if the job began at this peer.
	Devices DeviceChoice
}

func (*GroupsEnded) effect() {}
func (*WatchGroup) effect()  {}
func (*GroupSeen) event()    {}
func (*JobBelongs) event()   {}

// Survey is an owner's question to a peer how much room it has for bundles. The answer is a Capacity
// with the same Round.
type Survey struct {
	Job   model.JobID `cbor:"1,keyasint"`
	Round uint64      `cbor:"2,keyasint"`
	// Patience is how long a task may have run and still be expected to end soon.
	Patience time.Duration `cbor:"3,keyasint,omitempty"`
	// Devices are the only ones to report as free.
	Devices DeviceChoice `cbor:"4,keyasint,omitempty"`
}

// Capacity answers a Survey. It reserves nothing, so a later Reserve may still be refused.
type Capacity struct {
	Job   model.JobID `cbor:"1,keyasint"`
	Round uint64      `cbor:"2,keyasint"`
	// Free is what is free now.
	Free Space `cbor:"3,keyasint"`
	// Soon is what will be free once short tasks have ended: all that no bundle, actor or
	// long-running task holds.
	Soon Space `cbor:"4,keyasint"`
}

// Space is some of one peer's resources.
type Space struct {
	// Amounts has every resource except GPUs. Memory is in bytes.
	Amounts map[string]model.Quantity `cbor:"1,keyasint,omitempty"`
	// GPUs has the share of each of the peer's GPUs.
	GPUs []model.Quantity `cbor:"2,keyasint,omitempty"`
}

// Holding names one reservation: the bundles that one try to place a group has put on a peer.
type Holding struct {
	Group model.TaskID `cbor:"1,keyasint"`
	// Award numbers the try. No owner of the job uses the same number again.
	Award uint64 `cbor:"2,keyasint"`
}

// Bundle is one of a group's bundles.
type Bundle struct {
	Index  int          `cbor:"1,keyasint,omitempty"`
	Bundle model.Bundle `cbor:"2,keyasint"`
}

// Reserve asks a peer for some bundles, all or none. The answer is Reserved.
type Reserve struct {
	Holding Holding `cbor:"1,keyasint"`

	// Bundles are those to reserve. They choose their GPUs in this order.
	Bundles []Bundle `cbor:"2,keyasint"`

	// Patience lets the peer wait for tasks to end, as in Survey. With none it answers at once.
	Patience time.Duration `cbor:"3,keyasint,omitempty"`

	// Devices are the only ones that the bundles may take.
	Devices DeviceChoice `cbor:"4,keyasint,omitempty"`
}

// Reserved says that a peer holds the bundles until Unreserve or the job's end there, or why it does not.
type Reserved struct {
	Holding Holding `cbor:"1,keyasint"`
	Refusal string  `cbor:"2,keyasint,omitempty"`
}

// Unreserve gives bundles back, or withdraws the request for them. What runs in them is killed.
type Unreserve Holding

func (*Survey) message()    {}
func (*Capacity) message()  {}
func (*Reserve) message()   {}
func (*Reserved) message()  {}
func (*Unreserve) message() {}

// ChooseGPUs picks GPUs for q, given what is free of each: whole ones for 1 and more, the fullest one that
// still has room for a fraction. It returns nil if q does not fit, or is zero.
func ChooseGPUs(free []model.Quantity, q model.Quantity) []int {
	var picked []int
	if q >= model.Unit {
		for i, has := range free {
			if has == model.Unit {
				picked = append(picked, i)
				if model.Quantity(len(picked))*model.Unit == q {
					return picked
				}
			}
		}
		return nil
	}
	best := -1
	for i, has := range free {
		if has >= q && (best < 0 || has < free[best]) {
			best = i
		}
	}
	if best < 0 || q == 0 {
		return nil
	}
	return []int{best}
}
