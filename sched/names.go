package sched

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/sched/internal/failover"
	"github.com/raygo/raygo/sched/internal/job"
)

// NamedActor is a living actor with a name, in a job that this peer owns or has a copy of.
type NamedActor struct {
	ID model.TaskID

	// Options are shared, and must not be changed.
	Options *model.ActorOptions

	Created int64 // Unix nanoseconds

	// Owner is the peer that owns the actor's job. It is empty if no peer in reach can go on with
	// the job.
	Owner string

	// Info is what executors are told of that job.
	Info []byte
}

// ActorsNamed finds the actors that have a name, whoever they belong to.
func (c *Core) ActorsNamed(namespace, name string) (all []NamedActor) {
	for s, owner := range c.states {
		if a := s.Named(namespace, name); a != nil {
			all = append(all, NamedActor{a.ID, a.Options(), a.Created, owner, s.Info})
		}
	}
	return all
}

// NamedActors lists all actors that have a name.
func (c *Core) NamedActors() (all []NamedActor) {
	for s, owner := range c.states {
		for _, a := range s.AllNamed() {
			all = append(all, NamedActor{a.ID, a.Options(), a.Created, owner, s.Info})
		}
	}
	return all
}

// hasNames reports whether a job whose state this peer has uses a name that the registry keeps. It keeps those that
// have a namespace. A log without an owner counts too, because its last entries have not been applied.
func (c *Core) hasNames() bool {
	return slices.ContainsFunc(c.Logs(), func(log failover.View) bool { return log.Owner == "" }) ||
		slices.ContainsFunc(c.NamedActors(), func(a NamedActor) bool { return a.Options.Namespace != "" }) ||
		slices.ContainsFunc(c.NamedGroups(), func(g SharedGroup) bool { return g.Request.Namespace != "" })
}

// states yields the jobs whose state this peer has, each with its owner as in NamedActor. A job with a
// replicated log is yielded once, from this peer's copy of that log, also if this peer owns it.
func (c *Core) states(yield func(*job.State, string) bool) {
	for _, j := range c.ownJobs() {
		if !j.own.Mode().HasLog() && !yield(j.own.State, c.cfg.Self) {
			return
		}
	}
	for _, log := range c.detached.Copies() {
		s, owner := log.State()
		if s == nil {
			continue
		}
		if owner == c.cfg.Self && c.ownerOf(s.ID) == nil { // it has yet to take the job over
			owner = ""
		}
		if !yield(s, owner) {
			return
		}
	}
}

// Decides reports whether this peer owns a job and can commit. If so, an actor or a group that this
// peer does not find in the job does not exist.
func (c *Core) Decides(id model.JobID) bool {
	for s, owner := range c.states {
		if s.ID == id {
			return owner == c.cfg.Self
		}
	}
	return false
}
