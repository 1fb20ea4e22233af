package ipc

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
