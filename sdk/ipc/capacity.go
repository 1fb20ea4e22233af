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
	Made    int64    `cbor:"1,keyasint" json:"made_unix_ns"`
	Bundles []Demand `cbor:"2,keyasint" json:"bundles"` // with Shape, Count and Selector
}
