package ipc

// These queries are answered by the peer that receives them, without asking the rest of the cluster.

// QueryRecord gives the asker's own peer the latest values of a program's metrics. Each of the
// Filters is a Sample in JSON. The answer is empty.
const QueryRecord = "record"

// Sample is the whole state of one series, so that one which is lost or repeated does no harm.
type Sample struct {
	Name   string            `json:"name"`
	Help   string            `json:"help"`
	Kind   string            `json:"kind"` // counter, gauge or histogram
	Labels map[string]string `json:"labels"`
	// Value is a number as text, since JSON has no NaN. Of a histogram it is the sum.
	Value string `json:"value"`
	// Bounds are the rising upper bounds of a histogram's buckets. Counts has what fell into each, and
	// then what lay above the last.
	Bounds []float64 `json:"bounds"`
	Counts []uint64  `json:"counts"`
}

// QueryMembership asks one peer for its Membership.
const QueryMembership = "membership"

// QueryReady asks one peer whether it works in its cluster. The answer is empty, or a failure that says why not.
const QueryReady = "ready"

// Membership is a peer's own place in its cluster.
type Membership struct {
	Cluster  string    `cbor:"1,keyasint,omitempty" json:"cluster_id"` // empty if it is in none
	Warnings []Warning `cbor:"2,keyasint,omitempty" json:"warnings,omitempty"`
}

// QueryPresence asks what one peer believes of the peers in Filters, even of those that lists no
// longer show. The answer is a []NodeRow in which only the fields about their states are set.
const QueryPresence = "presence"

// QueryDialer asks whether a TCP connection comes from a process that could use the peer's socket as well: one of
// the peer's user that belongs to no task. Query.ID has the client's IP:PORT, a space, and the server's. The answer
// is empty, or a failure with CodeRefused that says why not. Only a command may ask.
const QueryDialer = "dialer"
