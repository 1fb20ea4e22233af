// Package ids resolves a user's argument to the full ID of a task, job, actor or other entity. Any unique prefix of
// an ID is enough. An actor may also be given by its name, and a job by its name or its submission ID.
package ids

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/internal/ipc"
)

// Kind describes one kind of thing that has IDs, such as tasks or jobs.
type Kind struct {
	// What is the noun for it in messages.
	What string
	// Key is the name of the column that has the ID, for use in filters.
	Key string
	// whole is the length of a whole ID in characters, or 0 if the length varies.
	whole int
	list  lister
}

// IsWhole reports whether text has the form of a whole ID.
func (k Kind) IsWhole(text string) bool { return k.whole > 0 && len(text) == k.whole && isHex(text) }

// Among returns the kind with only these IDs, which needs no cluster.
func (k Kind) Among(known []string) Kind {
	k.list = func(context.Context, *ask.Client, []string) (ids, missing []string, err error) {
		return slices.Compact(slices.Sorted(slices.Values(known))), nil, nil
	}
	return k
}

// A lister asks the cluster for the IDs of one kind, and returns them sorted. missing names the
// peers that did not answer.
type lister func(ctx context.Context, c *ask.Client, filters []string) (ids, missing []string, err error)

// prefixRows limits how many rows are searched for an ID prefix.
const prefixRows = 10_000

// The kinds of IDs.
var (
	Actors = Kind{"actor", "actor_id", 40, idsOf(ipc.QueryActors, func(r ipc.ActorRow) string { return r.ActorID })}
	Groups = Kind{
		"placement group", "placement_group_id", 40,
		idsOf(ipc.QueryGroups, func(r ipc.GroupRow) string { return r.GroupID }),
	}
	Tasks   = Kind{"task", "task_id", 40, idsOf(ipc.QueryTasks, func(r ipc.TaskRow) string { return r.TaskID })}
	Objects = Kind{
		"object", "object_id", 48, idsOf(ipc.QueryObjects, func(r ipc.ObjectRow) string { return r.ObjectID }),
	}
	Nodes = Kind{"node", "peer_id", 0, idsOf(ipc.QueryNodes, func(r ipc.NodeRow) string { return r.PeerID })}
	Jobs  = Kind{"job", "job_id", 16, idsOf(ipc.QueryJobs, func(r ipc.JobRow) string { return r.JobID })}
)

// idsOf returns a lister that sends the query op, and takes the ID from each row with id.
func idsOf[R any](op string, id func(R) string) lister {
	return func(ctx context.Context, c *ask.Client, filters []string) ([]string, []string, error) {
		rows, err := ask.List[R](ctx, c, ipc.Query{Op: op, Filters: filters, Limit: prefixRows})
		if err != nil {
			return nil, nil, err
		}
		ids := make([]string, 0, len(rows.Rows))
		for _, r := range rows.Rows {
			ids = append(ids, id(r))
		}
		slices.Sort(ids)
		return slices.Compact(ids), rows.Peers.Missing, nil
	}
}

// Resolve expands a prefix to a full ID, trying the kinds in order. A full ID is not looked up.
func Resolve(ctx context.Context, c *ask.Client, id string, kinds ...Kind) (string, error) {
	if id == "" { // It would be a prefix of every ID, and is most often a shell variable that is not set.
		return "", fmt.Errorf("the ID of the %s is empty: give an ID, or its beginning", kinds[0].What)
	}
	for _, k := range kinds {
		if k.IsWhole(id) {
			return strings.ToLower(id), nil
		}
	}
	if slices.ContainsFunc(kinds, func(k Kind) bool { return k.Key == Jobs.Key }) {
		if job := Submitted(ctx, c, id); job != "" {
			return job, nil
		}
		if job := JobNamed(ctx, c, id); job != "" {
			return job, nil
		}
	}
	var names, absent []string
	for _, k := range kinds {
		var filters []string
		if k.Key == Tasks.Key && HasJob(id) { // a job's history on disk is read only if the job is named
			filters = []string{"job_id=" + strings.ToLower(id[:Jobs.whole])}
		}
		ids, missing, err := k.list(ctx, c, filters)
		if err != nil {
			return "", err
		}
		prefix := id
		if k.whole > 0 { // IDs of a fixed length are hexadecimal.
			prefix = strings.ToLower(id)
		}
		switch found := fits(ids, prefix); {
		case len(found) == 1, slices.Contains(found, id):
			return found[0], nil
		case len(found) > 1:
			return "", ambiguous(k.What, id, found)
		}
		names, absent = append(names, k.What), missing
	}
	if len(absent) > 0 {
		return "", fmt.Errorf("no %s whose ID begins with %q is known to the reachable peers, but these peers do not "+
			"answer and may have it: %s", strings.Join(names, " or "), id, strings.Join(absent, ", "))
	}
	return "", fmt.Errorf("no %s whose ID begins with %q is known here", strings.Join(names, " or "), id)
}

// OfJob returns a filter for the job in args, or nil if args is empty. The history of private peers is read one job at
// a time, so there the default is the latest.
func OfJob(ctx context.Context, c *ask.Client, args []string) ([]string, error) {
	if len(args) == 0 && !c.Past {
		return nil, nil
	}
	if len(args) == 0 {
		job, err := JobMeant(ctx, c, "")
		if job == nil {
			return nil, err
		}
		args = []string{job.JobID}
	}
	id, err := Resolve(ctx, c, args[0], Jobs)
	return []string{"job_id=" + id}, err
}

// fits lists the IDs that begin with prefix.
func fits(ids []string, prefix string) []string {
	var found []string
	for _, id := range ids {
		if strings.HasPrefix(id, prefix) {
			found = append(found, id)
		}
	}
	return found
}

// ambiguous returns the error for a prefix that matches several IDs.
func ambiguous(what, prefix string, found []string) error {
	shown := found[:min(len(found), 5)]
	return fmt.Errorf("%s %q could be any of %d: %s", what, prefix, len(found), strings.Join(shown, ", "))
}
