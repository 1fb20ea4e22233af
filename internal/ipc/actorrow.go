package ipc

import "time"

// QueryActors is answered with Rows[ActorRow].
const QueryActors = "actors"

// The types of tasks in lists. The names are those of Ray's state API.
const (
	NormalTask        = "NORMAL_TASK"
	ActorCreationTask = "ACTOR_CREATION_TASK"
	ActorTask         = "ACTOR_TASK"
)

// ActorRow is one actor.
type ActorRow struct {
	ActorID   string `cbor:"1,keyasint" json:"actor_id"`
	ClassName string `cbor:"2,keyasint" json:"class_name"`
	// State is DEPENDENCIES_UNREADY, PENDING_CREATION, ALIVE, RESTARTING or DEAD.
	State      string             `cbor:"3,keyasint" json:"state"`
	JobID      string             `cbor:"4,keyasint" json:"job_id"`
	Name       string             `cbor:"5,keyasint,omitempty" json:"name"`
	Namespace  string             `cbor:"6,keyasint,omitempty" json:"namespace"`
	PeerID     string             `cbor:"7,keyasint,omitempty" json:"peer_id"` // of its last process
	PID        int                `cbor:"8,keyasint,omitempty" json:"pid"`
	Resources  map[string]float64 `cbor:"9,keyasint,omitempty" json:"required_resources"`
	DeathCause string             `cbor:"10,keyasint,omitempty" json:"death_cause"`
	Restarts   int                `cbor:"11,keyasint,omitempty" json:"num_restarts"`
	KeepAlive  bool               `cbor:"12,keyasint,omitempty" json:"is_detached"`
	Repr       string             `cbor:"13,keyasint,omitempty" json:"repr_name"`
	Calls      int                `cbor:"14,keyasint,omitempty" json:"unfinished_calls"`
	Reason     string             `cbor:"15,keyasint,omitempty" json:"reason,omitempty"` // why it waits
	Created    time.Time          `cbor:"16,keyasint,omitempty" json:"creation_time"`
	Ended      time.Time          `cbor:"17,keyasint,omitempty" json:"end_time,omitzero"`
	GroupID    string             `cbor:"18,keyasint,omitempty" json:"placement_group_id,omitempty"`
	// Selector is as in Demand.
	Selector string `cbor:"19,keyasint,omitempty" json:"label_selector,omitempty"`

	// CheckpointTime and CheckpointBytes are the time and the size of the actor's latest
	// checkpoint.
	CheckpointTime  time.Time `cbor:"30,keyasint,omitempty" json:"checkpoint_time,omitzero"`
	CheckpointBytes int64     `cbor:"31,keyasint,omitempty" json:"checkpoint_bytes,omitempty"`
}
