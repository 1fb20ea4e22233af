package lookcmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
)

var groupColumns = []show.Column[ipc.GroupRow]{
	{Head: "placement_group_id", Cell: func(r ipc.GroupRow) string { return r.GroupID }},
	{Head: "name", Cell: func(r ipc.GroupRow) string { return r.Name }},
	{Head: "state", Cell: func(r ipc.GroupRow) string { return r.State }},
	{Head: "strategy", Cell: func(r ipc.GroupRow) string { return r.Strategy }},
	{Head: "bundles", Cell: func(r ipc.GroupRow) string { return bundlesText(r.Bundles) }},
	{Head: "job_id", Cell: func(r ipc.GroupRow) string { return r.JobID }},
	{Head: "namespace", Detail: true, Cell: func(r ipc.GroupRow) string { return r.Namespace }},
	{Head: "is_detached", Detail: true, Cell: func(r ipc.GroupRow) string { return fmt.Sprint(r.KeepAlive) }},
	{Head: "num_repairs", Detail: true, Cell: func(r ipc.GroupRow) string { return show.Count(r.Repairs) }},
	{Head: "creation_time", Detail: true, Cell: func(r ipc.GroupRow) string { return show.Time(r.Created) }},
	{Head: "reason", Detail: true, Cell: func(r ipc.GroupRow) string { return r.Reason }},
}

// bundlesText counts equal bundles, as in "2 × {CPU=1}".
func bundlesText(bundles []ipc.BundleRow) string {
	const shapesShown = 3
	var shapes []string
	counts := map[string]int{}
	for _, b := range bundles {
		shape := show.Quantities(b.Resources)
		counts[shape]++
		if counts[shape] == 1 {
			shapes = append(shapes, shape)
		}
	}
	var parts []string
	for _, shape := range shapes[:min(len(shapes), shapesShown)] {
		parts = append(parts, fmt.Sprintf("%s × {%s}", show.Count(counts[shape]), shape))
	}
	if len(shapes) > shapesShown {
		parts = append(parts, "…")
	}
	return strings.Join(parts, ", ")
}

// groupFields prints a group with a table of its bundles.
func groupFields(w io.Writer, r ipc.GroupRow) {
	show.Fields(w, r, groupColumns)
	fmt.Fprintln(w)
	indices := make([]int, len(r.Bundles))
	for i := range indices {
		indices[i] = i
	}
	columns := []show.Column[int]{
		{Head: "bundle", Cell: func(i int) string { return fmt.Sprint(i) }},
		{Head: "resources", Cell: func(i int) string { return show.Quantities(r.Bundles[i].Resources) }},
		{Head: "peer_id", Cell: func(i int) string { return r.Bundles[i].PeerID }},
	}
	if slices.ContainsFunc(r.Bundles, func(b ipc.BundleRow) bool { return b.Selector != "" }) {
		columns = append(columns, show.Column[int]{
			Head: "label_selector", Cell: func(i int) string { return r.Bundles[i].Selector },
		})
	}
	show.Rows(w, indices, columns, false)
}

// groupExplanation is what explain says of a placement group.
type groupExplanation struct {
	Group     ipc.GroupRow `json:"placement_group"`
	Decisions []string     `json:"decisions"`
}

// explainGroup explains the placement group whose ID begins with prefix. It returns nil unless there is exactly one, or
// if the query fails.
func explainGroup(ctx context.Context, c *ask.Client, prefix string) *groupExplanation {
	id, err := ids.Resolve(ctx, c, prefix, ids.Groups)
	if err != nil {
		return nil
	}
	rows, err := ask.List[ipc.GroupRow](ctx, c,
		ipc.Query{Op: ipc.QueryGroups, Filters: []string{ids.Groups.Key + "=" + id}})
	if err != nil || len(rows.Rows) == 0 {
		return nil
	}
	return &groupExplanation{Group: rows.Rows[0], Decisions: []string{groupDecision(&rows.Rows[0])}}
}

// groupDecision says in a sentence what state a placement group is in, and why.
func groupDecision(r *ipc.GroupRow) string {
	lacking := 0
	for _, b := range r.Bundles {
		if b.PeerID == "" {
			lacking++
		}
	}
	var text string
	switch r.State {
	case msg.GroupCreated:
		text = "all its bundles are reserved"
	case msg.GroupRemoved:
		text = "it was removed"
	case msg.GroupRescheduling:
		text = fmt.Sprintf(
			"it has lost %d of its %d bundles, and is waiting for them to be placed again", lacking, len(r.Bundles))
	default:
		text = "it waits for " + msg.Many(lacking, "bundle")
	}
	if r.Reason != "" {
		text += ": " + r.Reason
	}
	return text
}

func (e *groupExplanation) print(w io.Writer) {
	groupFields(w, e.Group)
	fmt.Fprintf(w, "\n%s\n", strings.Join(e.Decisions, "\n"))
}
