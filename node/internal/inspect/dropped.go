package inspect

import (
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/scrape"
	"github.com/raygo/raygo/node/internal/history"
)

// droppedFrom counts what the book has dropped of the job that a list is about, or of all jobs. Only rows in the state
// last are ever dropped, so it counts nothing if the filters exclude those.
func (in *Inspector) droppedFrom(q *ipc.Query, last string) history.Dropped {
	job := askedOf(q)
	for _, filter := range q.Filters {
		c, _ := parseCondition(filter) // newFilter reports a malformed one
		if c.column == "state" && c.not == (c.value == last) {
			return history.Dropped{}
		}
		if c.column == "job_id" && !c.not {
			job, _ = model.ParseJobID(c.value)
		}
	}
	return in.book.Dropped(job)
}

// droppedMetrics reports what the book has dropped. Attempts have a metric of their own.
func (in *Inspector) droppedMetrics(s scrape.Sink) {
	d := in.book.Dropped(model.JobID{})
	for kind, count := range map[string]int{
		"span": d.Spans, "wait": d.Waits, "transfer": d.Transfers, "replay": d.Replays, "worker": d.Workers,
		"actor": d.Actors, "placement_group": d.Groups,
	} {
		s.Counter("history_dropped_total", "Records other than attempts evicted from the in-memory history.",
			float64(count), "kind", kind)
	}
}
