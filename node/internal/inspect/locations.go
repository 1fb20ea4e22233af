package inspect

import (
	"cmp"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// locations says where the objects are that the query's Filters name. Objects of jobs that this
// peer does not own get no row.
func (in *Inspector) locations(a *Asker, q *ipc.Query) (*ipc.Rows[ipc.ObjectRow], error) {
	if most := min(cmp.Or(q.Limit, defaultRows), rowsPerAnswer); len(q.Filters) > most {
		return nil, model.Fail(model.CodeRefused, "%d objects are asked for; the limit is %d", len(q.Filters), most)
	}
	ids := make([]model.ObjectID, len(q.Filters))
	for i, text := range q.Filters {
		id, err := model.ParseObjectID(text)
		if err != nil {
			return nil, model.Fail(model.CodeRefused, "%v", err)
		}
		ids[i] = id
	}
	rows := []ipc.ObjectRow{}
	in.state.Lock()
	for _, id := range ids {
		if _, ok := in.core.Object(id); ok {
			rows = append(rows, in.objectKnown(id, nil))
		}
	}
	in.state.Unlock()
	redact := in.redactObjects(a)
	for i := range rows {
		redact(&rows[i])
	}
	return &ipc.Rows[ipc.ObjectRow]{Rows: rows, Total: len(rows), Peers: in.alone()}, nil
}
