package ipc

import "time"

// JobWait says why a job makes no progress: it has work that lacks only a place, and nothing that runs. Or the peer of
// its submitted program is unreachable.
type JobWait struct {
	Since time.Time `cbor:"1,keyasint" json:"since"`
	// Reason says all of the fields below in a sentence.
	Reason string `cbor:"2,keyasint" json:"reason"`
	// Function is what waits, which is ScriptName for a submitted program. Needs is what one task of it asks for.
	Function string             `cbor:"3,keyasint" json:"func_name"`
	Needs    map[string]float64 `cbor:"4,keyasint,omitempty" json:"needs"`
	// Holders are the jobs that have the most of those resources.
	Holders []Holder `cbor:"5,keyasint,omitempty" json:"holders"`
	// Deadlock says that submitted programs hold the resources, and that their own tasks cannot start either.
	Deadlock bool `cbor:"6,keyasint,omitempty" json:"deadlock"`
}

// Holder is a job with the resources that it has.
type Holder struct {
	JobID string             `cbor:"1,keyasint" json:"job_id"`
	Name  string             `cbor:"2,keyasint,omitempty" json:"name"`
	User  string             `cbor:"3,keyasint,omitempty" json:"user"`
	Holds map[string]float64 `cbor:"4,keyasint,omitempty" json:"holds"`
}

// The causes among which a Breakdown divides a job's time.
const (
	CauseQueue    = "queue"
	CauseStarting = "starting"
	CauseFetching = "fetching"
	CauseSpilling = "spilling"
	CauseRunning  = "running"
	CauseIdle     = "idle"
)

// Breakdown says where a job's time went. Each moment is divided by what the CPUs did that the job could have used.
type Breakdown struct {
	// Seconds is how much of the job's time was measured. The parts add up to it.
	Seconds float64    `cbor:"1,keyasint" json:"seconds"`
	Parts   []TimePart `cbor:"2,keyasint" json:"parts"`
	// Largest is the Cause of the largest part. Finding says what is behind it, and Advice what to try.
	Largest string `cbor:"3,keyasint" json:"largest"`
	Finding string `cbor:"4,keyasint" json:"finding"`
	Advice  string `cbor:"5,keyasint" json:"advice"`
	// Missing names some of the peers whose latest figures are lacking.
	Missing []string `cbor:"6,keyasint,omitempty" json:"missing,omitempty"`
	// Notes are sentences on what else a reader must know: a lost machine, a restart, or time that was not measured.
	Notes []string `cbor:"7,keyasint,omitempty" json:"notes,omitempty"`
	// Running divides the time of running tasks into "loading", "computing" and "sleeping", as shares of 1. It is nil
	// if too little was measured.
	Running map[string]float64 `cbor:"8,keyasint,omitempty" json:"running,omitempty"`
}

// TimePart is the time that went to one cause, with the function and the machine that had the most of it.
type TimePart struct {
	Cause    string  `cbor:"1,keyasint" json:"cause"`
	Seconds  float64 `cbor:"2,keyasint" json:"seconds"`
	Function string  `cbor:"3,keyasint,omitempty" json:"func_name"`
	PeerID   string  `cbor:"4,keyasint,omitempty" json:"peer_id"`
	Host     string  `cbor:"5,keyasint,omitempty" json:"hostname"`
	// Finding and Advice are set for a large delay that is not the largest part.
	Finding string `cbor:"6,keyasint,omitempty" json:"finding,omitempty"`
	Advice  string `cbor:"7,keyasint,omitempty" json:"advice,omitempty"`
}
