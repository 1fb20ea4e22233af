package job

import (
	"fmt"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
)

// A job may run tasks in a placement group of another job. It has a record of that foreign group too, which
// follows what the other job's owner says. It never reserves or gives back the bundles.

// maxForeign bounds the foreign groups that a job uses at once.
const maxForeign = 1 << 10

// SeeGroup is the entry that says where the bundles of a foreign group are, as the owner of its job
// last told. At has one element for each of Bundles: its peer, or "" if it has none.
type SeeGroup struct {
	ID      model.TaskID
	Bundles []model.Bundle
	At      []string
}

// Foreign reports whether the group is of another job.
func (g *PlacementGroup) Foreign() bool { return g.ID.Job() != g.job.ID }

// ForeignGroups are those that the job has a record of, by ID.
func (s *State) ForeignGroups() []*PlacementGroup {
	return slices.SortedFunc(maps.Values(s.groups.foreign), byGroupID)
}

// follow makes the record of a foreign group, unless there is one. Until the first SeeGroup it has no bundles.
func (s *State) follow(id model.TaskID) {
	if id.Job() == s.ID || s.groups.foreign[id] != nil {
		return
	}
	g := &PlacementGroup{ID: id, job: s}
	s.groups.foreign[id] = g
	s.groups.followed++
	if s.groups.followed > maxForeign {
		g.remove(fmt.Sprintf("for this job only, which uses %d groups of other jobs, the limit", maxForeign))
	} else {
		s.emit(GroupChanged{g})
	}
}

// restoreForeign enters the record of a foreign group from a snapshot, in place of the one that a class made.
func (s *State) restoreForeign(g *PlacementGroup) {
	if old := s.groups.foreign[g.ID]; old != nil && old.Removed == "" {
		s.groups.followed--
	}
	if g.Removed == "" {
		s.groups.followed++
	}
	s.groups.foreign[g.ID] = g
}

// unfollow clears the record of a foreign group that was removed. The record stays only while
// classes name the group.
func (g *PlacementGroup) unfollow() {
	s := g.job
	g.Theirs, g.At = nil, nil
	s.groups.followed--
	if len(g.Classes()) == 0 {
		delete(s.groups.foreign, g.ID)
	}
}

func (e *SeeGroup) apply(s *State) {
	g := s.groups.foreign[e.ID]
	if g == nil || g.Removed != "" || len(e.At) != len(e.Bundles) {
		return
	}
	g.Theirs, g.At = slices.Clone(e.Bundles), slices.Clone(e.At)
	s.emit(GroupChanged{g})
	if g.Whole() {
		g.answerWaiters()
	}
}
