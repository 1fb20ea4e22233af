package ipc

import "github.com/raygo/raygo/internal/model"

// Placement groups use the frames of tasks. A task or an actor enters a group by
// Options.Group. It fails with CodeGroupRemoved if the group is removed, or is none of its user's.
//
// All else is a Submit of a class with Options.Request. It has one inline argument, and its result 0 is
// in FormatRaw unless said otherwise:
//
//	operation      arguments                    result
//	OpCreateGroup  meta                         empty; or CodeNameTaken. The group has the ID of this call.
//	OpAwaitGroup   group (20) · format · value  that value, once all bundles are reserved; or CodeGroupRemoved
//	OpRemoveGroup  group (20)                   empty, also if there is no such group
//	OpFindGroup    nothing, or group (20)       a FoundGroup, by name or by ID; or CodeGroupRemoved
//
// Meta is what an SDK needs to make a handle. Peers do not read it.

// FoundGroup is the answer to OpFindGroup.
//
//	group (20) · meta
type FoundGroup struct {
	Group model.TaskID
	Meta  []byte
}

// ParseFoundGroup reads a FoundGroup; the result points into b.
func ParseFoundGroup(b []byte) (FoundGroup, error) {
	c := cursor{b: b}
	found := FoundGroup{Group: c.task()}
	found.Meta = c.b
	return found, c.end("the answer about a placement group")
}
