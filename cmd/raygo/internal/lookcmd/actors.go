package lookcmd

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/internal/ipc"
)

var actorColumns = []show.Column[ipc.ActorRow]{
	{Head: "actor_id", Cell: func(r ipc.ActorRow) string { return r.ActorID }},
	{Head: "class_name", Cell: func(r ipc.ActorRow) string { return r.ClassName }},
	{Head: "state", Cell: func(r ipc.ActorRow) string { return r.State }},
	{Head: "name", Cell: func(r ipc.ActorRow) string { return r.Name }},
	{Head: "namespace", Detail: true, Cell: func(r ipc.ActorRow) string { return r.Namespace }},
	{Head: "job_id", Detail: true, Cell: func(r ipc.ActorRow) string { return r.JobID }},
	{Head: "peer_id", Short: true, Cell: func(r ipc.ActorRow) string { return r.PeerID }},
	{Head: "pid", Cell: func(r ipc.ActorRow) string { return show.Int(r.PID) }},
	{Head: "num_restarts", Cell: func(r ipc.ActorRow) string { return show.Count(r.Restarts) }},
	{Head: "unfinished_calls", Cell: func(r ipc.ActorRow) string { return show.Count(r.Calls) }},
	{Head: "checkpoint", Cell: checkpointOf},
	{
		Head: "required_resources", Detail: true,
		Cell: func(r ipc.ActorRow) string { return show.Quantities(r.Resources) },
	},
	{Head: "placement_group_id", Detail: true, Cell: func(r ipc.ActorRow) string { return r.GroupID }},
	{Head: "is_detached", Detail: true, Cell: func(r ipc.ActorRow) string { return fmt.Sprint(r.KeepAlive) }},
	{Head: "repr_name", Detail: true, Cell: func(r ipc.ActorRow) string { return r.Repr }},
	{Head: "creation_time", Detail: true, Cell: func(r ipc.ActorRow) string { return show.Time(r.Created) }},
	{Head: "end_time", Detail: true, Cell: func(r ipc.ActorRow) string { return show.Time(r.Ended) }},
	{Head: "reason", Detail: true, Cell: func(r ipc.ActorRow) string { return r.Reason }},
	{Head: "death_cause", Detail: true, Cell: func(r ipc.ActorRow) string { return r.DeathCause }},
}

// checkpointOf formats the size and age of an actor's last checkpoint. It is empty if there is none.
func checkpointOf(r ipc.ActorRow) string {
	if r.CheckpointTime.IsZero() {
		return ""
	}
	return show.Bytes(r.CheckpointBytes) + ", " + show.Duration(time.Since(r.CheckpointTime)) + " old"
}

// actorExplanation is what raygo explain prints for an actor when the task that created it cannot be explained.
type actorExplanation struct {
	Actor ipc.ActorRow `json:"actor"`
}

// explainActor looks up the actor that text is the ID, ID prefix or name of. It returns nil if there is none, or if the
// query fails.
func explainActor(ctx context.Context, c *ask.Client, text string) *actorExplanation {
	id, err := ids.ResolveOrActor(ctx, c, text, ids.Actors)
	if err != nil {
		return nil
	}
	rows, err := ask.List[ipc.ActorRow](ctx, c, ipc.Query{Op: ipc.QueryActors, Filters: []string{"actor_id=" + id}})
	if err != nil || len(rows.Rows) == 0 {
		return nil
	}
	return &actorExplanation{Actor: rows.Rows[0]}
}

func (e *actorExplanation) print(w io.Writer) { show.Fields(w, e.Actor, actorColumns) }

// maxSummed is the most actors that summarizeActors can count, because a peer lists no more rows than this.
const maxSummed = 100_000

// summarizeActors lists the actors and counts them by class and state. In the result, FuncName holds the name of the
// class.
func summarizeActors(ctx context.Context, c *ask.Client, filters []string) (ipc.Summary, error) {
	rows, err := ask.List[ipc.ActorRow](ctx, c, ipc.Query{Op: ipc.QueryActors, Filters: filters, Limit: maxSummed})
	if err != nil {
		return ipc.Summary{}, err
	}
	if rows.Truncated {
		return ipc.Summary{}, fmt.Errorf("there are %d actors, and at most %d can be counted: name a job",
			rows.Total, maxSummed)
	}
	states := map[string]map[string]int{}
	for i := range rows.Rows {
		r := &rows.Rows[i]
		if states[r.ClassName] == nil {
			states[r.ClassName] = map[string]int{}
		}
		states[r.ClassName][r.State]++
	}
	sum := ipc.Summary{Time: time.Now(), Total: rows.Total, Peers: rows.Peers, Forgotten: rows.Forgotten}
	for _, class := range slices.Sorted(maps.Keys(states)) {
		sum.Groups = append(sum.Groups, ipc.SummaryGroup{FuncName: class, States: states[class]})
	}
	return sum, nil
}

func printActorSummary(w io.Writer, sum *ipc.Summary) {
	summaryHeader(w, "Actors", sum.Time)
	fmt.Fprintf(w, "total_actors: %d\n", sum.Total)
	var rows [][]string
	for _, g := range sum.Groups {
		rows = append(rows, []string{g.FuncName, stateCounts(g.States)})
	}
	fmt.Fprintf(w, "\n\nTable (group by class):\n%s\n", summaryRule)
	plainTable(w, []string{"CLASS_NAME", "STATE_COUNTS"}, rows)
}
