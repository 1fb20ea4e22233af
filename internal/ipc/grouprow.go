package ipc

import "time"

// QueryGroups is answered with Rows[GroupRow].
const QueryGroups = "placement_groups"

// GroupRow is one placement group.
type GroupRow struct {
	GroupID   string      `cbor:"1,keyasint" json:"placement_group_id"`
	Name      string      `cbor:"2,keyasint,omitempty" json:"name"`
	State     string      `cbor:"3,keyasint" json:"state"` // PENDING, CREATED, RESCHEDULING, REMOVED
	JobID     string      `cbor:"4,keyasint" json:"job_id"`
	Namespace string      `cbor:"5,keyasint,omitempty" json:"namespace"`
	Strategy  string      `cbor:"6,keyasint" json:"strategy"`
	Bundles   []BundleRow `cbor:"7,keyasint" json:"bundles"`
	KeepAlive bool        `cbor:"8,keyasint,omitempty" json:"is_detached"`
	Reason    string      `cbor:"9,keyasint,omitempty" json:"reason,omitempty"` // why it waits, or was removed
	// Scheduling is FINISHED, REMOVED, INFEASIBLE if no peer is large enough for some bundle, or NO_RESOURCES.
	Scheduling string    `cbor:"10,keyasint" json:"scheduling_state"`
	Created    time.Time `cbor:"11,keyasint" json:"creation_time"`
	// Latency is the milliseconds from its creation until it first had all its bundles; 0 until then.
	Latency float64 `cbor:"12,keyasint,omitempty" json:"creation_latency_ms"`
	Repairs int     `cbor:"13,keyasint,omitempty" json:"num_repairs"` // times that lost bundles were placed again
}

// BundleRow is a bundle of a GroupRow.
type BundleRow struct {
	Resources map[string]float64 `cbor:"1,keyasint" json:"resources"`
	Selector  string             `cbor:"2,keyasint,omitempty" json:"label_selector,omitempty"`
	PeerID    string             `cbor:"3,keyasint,omitempty" json:"peer_id"` // empty while it has none
}

// HeldBundle is a bundle as the peer that holds it knows it.
type HeldBundle struct {
	GroupID string             `cbor:"1,keyasint" json:"placement_group_id"`
	Index   int                `cbor:"2,keyasint" json:"index"`
	Total   map[string]float64 `cbor:"3,keyasint" json:"resources_total"`
	Free    map[string]float64 `cbor:"4,keyasint" json:"resources_free"`
}
