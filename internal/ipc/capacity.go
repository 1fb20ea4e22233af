package ipc

import "time"

// QueryCapacity tells the asker's own peer how large the cluster should be. ID is a Capacity in JSON.
// The answer is empty.
const QueryCapacity = "capacity"

// CapacityLease is how long a Capacity counts unless its process repeats it. Machines cost money,
// so a request must not outlive the program that made it for long.
const CapacityLease = time.Minute

// Capacity is what the cluster's machines should have room for, busy or not. Of the requests with the same Job
// the newest one counts, and those of different Jobs are added up.
type Capacity struct {
	// Made orders requests for capacity. In a sum it is that of the request without a Job, or 0.
	Made int64 `cbor:"1,keyasint" json:"made_unix_ns"`

	// Bundles are what there should be room for. Only their Shape, Count and Selector are used.
	Bundles []Demand `cbor:"2,keyasint" json:"bundles"`

	// Job is set if the request is only for what this job needs. Otherwise it is for the cluster as a whole.
	Job string `cbor:"3,keyasint,omitempty" json:"job_id,omitempty"`
}
