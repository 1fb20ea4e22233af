package ipc

import (
	"time"

	"github.com/raygo/raygo/internal/model"
)

// Fault is a reason why a peer cannot run tasks of a job. A peer that has one is unhealthy.
type Fault struct {
	JobID string `cbor:"1,keyasint" json:"job_id"`
	// What says which tasks: "workers do not start", or "f cannot run".
	What string `cbor:"2,keyasint" json:"what"`
	// Reason is the error. Like a task's, it is left out for those who may not see into the job.
	Reason string    `cbor:"3,keyasint,omitempty" json:"reason"`
	Since  time.Time `cbor:"4,keyasint" json:"since"`
}

// String is What and Reason.
func (f Fault) String() string {
	if f.Reason == "" {
		return f.What
	}
	return f.What + ": " + f.Reason
}

// Condition is the State as people are shown it: UNHEALTHY for a peer that is ALIVE and has faults, and
// SILENT for one that is still waited for.
func (r *NodeRow) Condition() string {
	if r.State == "ALIVE" && len(r.Unhealthy) > 0 {
		return "UNHEALTHY"
	}
	if r.Presence == "silent" && (r.State == "DEAD" || r.State == "UNREACHABLE") {
		return "SILENT"
	}
	return r.State
}

// maxRefusal bounds the bytes of a refusal's reason.
const maxRefusal = 1 << 10

// RefusalOf reads what a worker may add to an encoded failure, under keys that model.Failure leaves
// free: that the task lacked something which other machines may have, such as a module. It is nil for
// other failures, and for a task whose function has begun, which must not run again. Only the SDKs in stored jobs
// of 0.7.0 and before report those.
func RefusalOf(failure []byte) *model.Failure {
	var extra struct {
		Lacks string `cbor:"30,keyasint"`
		Begun bool   `cbor:"31,keyasint"`
	}
	if Unmarshal(failure, &extra) != nil || extra.Lacks == "" || len(extra.Lacks) > maxRefusal || extra.Begun {
		return nil
	}
	return &model.Failure{Code: model.CodeSetup, Message: extra.Lacks}
}
