package ipc

import "time"

// QueryCapacity tells the asker's own peer how large the cluster should be. ID is a Capacity in JSON.
// The answer is empty.
const QueryCapacity = "capacity"

// CapacityLease is how long a Capacity counts unless its process repeats it. Machines cost money,
// so a request must not outlive the program that made it for long.
const CapacityLease = time.Minute

// Capacity is what the cluster's machines should have room for, busy or not. The newest one counts.
type Capacity struct {
	// Made orders requests for capacity: the one with the highest counts.
	Made int64 `cbor:"1,keyasint" json:"made_unix_ns"`

	// Bundles are what there should be room for. Only their Shape, Count and Selector are used.
	Bundles []Demand `cbor:"2,keyasint" json:"bundles"`
}
