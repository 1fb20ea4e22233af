package inspect

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/sched"
)

// Only the owner of its job reports a placement group.

// GroupsEnded keeps the placement groups of a job that has ended. The loop is held.
func (in *Inspector) GroupsEnded(e *msg.GroupsEnded) {
	for i := range e.Groups {
		row := groupRow(&e.Groups[i])
		in.book.GroupEnded(&row)
	}
}

func groupRow(g *msg.Group) ipc.GroupRow {
	options := g.Request.Group
	row := ipc.GroupRow{
		GroupID: g.ID.String(), Name: g.Request.Name, State: g.State, JobID: g.ID.Job().String(),
		Namespace: g.Request.Namespace, Strategy: options.Strategy.String(), KeepAlive: options.KeepAlive,
		Reason: g.Reason, Scheduling: schedulingState(g), Created: g.Created, Repairs: g.Repairs,
		Latency: float64(g.Latency) / float64(time.Millisecond),
	}
	for i, peer := range g.At {
		b := &options.Bundles[i]
		row.Bundles = append(row.Bundles, ipc.BundleRow{
			Resources: sched.ShapeOf(b.Amounts()), Selector: b.Selector, PeerID: peer,
		})
	}
	return row
}

func schedulingState(g *msg.Group) string {
	switch {
	case g.State == msg.GroupCreated:
		return "FINISHED"
	case g.State == msg.GroupRemoved:
		return "REMOVED"
	case g.TooLarge:
		return "INFEASIBLE"
	}
	return "NO_RESOURCES"
}

// groupAsked is the one group that a question's filters allow; zero if they allow several.
func groupAsked(q *ipc.Query) model.TaskID { return idAsked(q, "placement_group_id") }

// groupRows lists the placement groups of this peer's jobs.
func (in *Inspector) groupRows(a *Asker, q *ipc.Query) (*ipc.Rows[ipc.GroupRow], error) {
	in.state.Lock()
	one, found := in.core.Group(groupAsked(q))
	groups := []msg.Group{one}
	if !found {
		groups = in.core.Groups()
	}
	in.state.Unlock()
	var rows []ipc.GroupRow
	if !found {
		rows = in.book.EndedGroups()
	}
	for i := range groups {
		rows = append(rows, groupRow(&groups[i]))
	}
	sees := in.seesInto(a)
	dropped := in.droppedFrom(q, msg.GroupRemoved).Groups
	return filteredHere(in, q, mergeGroups(rows), dropped, func(r *ipc.GroupRow) {
		if r.State == msg.GroupRemoved && r.Reason != "" && !sees(r.JobID) { // it may quote how the program ended
			r.Reason = ""
		}
	})
}

// groups asks no other peer about a group of this one, since programs poll for the state of their own.
func (g *gathering) groups(ctx context.Context, a *Asker) (*ipc.Rows[ipc.GroupRow], error) {
	g.in.state.Lock()
	own := g.in.state.Jobs()[groupAsked(g.q).Job()]
	g.in.state.Unlock()
	if own {
		return g.in.groupRows(a, g.q)
	}
	return gatherRows(ctx, g, a, mergeGroups)
}

// mergeGroups lists each group once: the removed ones last, and the newest first.
func mergeGroups(rows []ipc.GroupRow) []ipc.GroupRow {
	rank := func(r *ipc.GroupRow) int {
		if r.State == msg.GroupRemoved {
			return 1
		}
		return 0
	}
	rows = unique(rows, func(r *ipc.GroupRow) string { return r.GroupID }, func(a, b *ipc.GroupRow) bool {
		return rank(a) < rank(b)
	})
	slices.SortFunc(rows, func(a, b ipc.GroupRow) int {
		return cmp.Or(rank(&a)-rank(&b), b.Created.Compare(a.Created), strings.Compare(b.GroupID, a.GroupID))
	})
	return rows
}

// withBundles adds to this peer's row the bundles that it holds, if the question asks for detail.
func (in *Inspector) withBundles(q *ipc.Query, rows []ipc.NodeRow) []ipc.NodeRow {
	if !q.Detail || len(rows) == 0 {
		return rows
	}
	in.state.Lock()
	held := in.core.Bundles()
	in.state.Unlock()
	for _, b := range held[:min(len(held), model.MaxBundles)] { // the row has to fit a frame
		rows[0].Bundles = append(rows[0].Bundles,
			ipc.HeldBundle{GroupID: b.Group.String(), Index: b.Index, Total: b.Total, Free: b.Free})
	}
	return rows
}

// groupMetrics reports the placement groups of this peer's jobs, and the bundles here.
func (in *Inspector) groupMetrics(s scrape.Sink) {
	in.state.Lock()
	states, bundles := in.core.GroupCounts()
	in.state.Unlock()
	for _, state := range []string{msg.GroupPending, msg.GroupCreated, msg.GroupRescheduling} {
		s.Gauge("placement_groups", "Placement groups of this peer's jobs that are not removed, by state.",
			float64(states[state]), "state", state)
	}
	s.Gauge("placement_group_bundles", "Bundles that this peer holds, of at most 65,536.", float64(bundles))
}
