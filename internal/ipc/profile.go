package ipc

// QueryProfile takes a CPU profile of the workers whose job, task or actor begins with ID, for Query.Seconds. The
// answer is Rows[ProfileRow], in parts. Only who may use the job gets profiles.
const QueryProfile = "profile"

// Limits of a profile of one process.
const (
	MaxProfileSeconds = 300
	MaxProfile        = 1 << 20 // bytes
)

// ProfileRequest is the body of a frame of TypeStack that asks for a Profile. A process of a release before 0.5.0
// answers with its stacks instead.
type ProfileRequest struct {
	Seconds int `cbor:"1,keyasint"`
}

// Profile is a CPU profile of one process. One of Pprof, Folded and Error is set, unless there were no samples.
type Profile struct {
	// Pprof is in the format of runtime/pprof.
	Pprof []byte `cbor:"1,keyasint,omitempty"`
	// Folded has a line for each stack: frames such as "f (file.py:3)" from the outermost, separated by semicolons,
	// then a space and the number of samples. Rate is how many samples were taken in a second.
	Folded string `cbor:"2,keyasint,omitempty"`
	Rate   int    `cbor:"3,keyasint,omitempty"`
	Error  string `cbor:"4,keyasint,omitempty"`
}

// ProfileRow is the profile of one worker.
type ProfileRow struct {
	Host      string  `cbor:"1,keyasint,omitempty"`
	WorkerPID int     `cbor:"2,keyasint"`
	Profile   Profile `cbor:"3,keyasint"`
}
