package failover

import (
	"cmp"
	"maps"
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// waits is the answers that one process has not had yet. An owner can die between committing a
// request and answering it. The next one sees no waiter in the log, so it has to be asked again.
type waits struct {
	// questions are the requests that must be repeated to the next owner. results are the objects
	// whose values the process gets without asking, and has not had yet.
	questions map[question]asked
	results   map[model.ObjectID]result
}

// question is what an answer is matched by: a value in some mode, a stream, or a cancel.
type question struct {
	object model.ObjectID
	mode   model.WantMode
	stream model.TaskID
	cancel uint32
}

// asked is an open question. n is the number of the message that asked it, and again is the message that
// asks it again.
type asked struct {
	n     uint64
	again msg.Message
}

// result is an object whose value comes unasked, as long as the process holds it. n is the number
// of the message that made the first hold, and refs counts the holds.
type result struct {
	n    uint64
	refs int
}

func newWaits() *waits {
	return &waits{questions: map[question]asked{}, results: map[model.ObjectID]result{}}
}

// asked notes which answers the request with number n will have.
func (w *waits) asked(n uint64, request msg.Request, options *model.Options) {
	proc := request.Asker()
	want := func(id model.ObjectID, mode model.WantMode) {
		w.questions[question{object: id, mode: mode}] = asked{
			n, &msg.Want{Proc: proc, Mode: mode, Objects: []model.ObjectID{id}},
		}
	}
	switch r := request.(type) {
	case *msg.Submit:
		if options.Generator {
			w.questions[question{stream: r.Task}] = asked{n, &msg.StreamOpen{Proc: proc, Task: r.Task}}
		} else if options.NumReturns != 0 {
			w.hold(n, 1, r.Task.Object(0))
		}
	case *msg.Borrow:
		if !r.ForJob {
			w.hold(n, 1, r.Objects...)
		}
	case *msg.Release:
		if !r.ForJob {
			w.hold(n, -1, r.Objects...)
		}
	case *msg.Want:
		for _, id := range r.Objects {
			want(id, r.Mode)
		}
		if len(r.Results) > 0 { // The next owner has to make the copies anew.
			w.questions[question{object: r.Objects[0], mode: r.Mode}] = asked{n, r}
		}
	case *msg.FetchLost:
		want(r.Object, r.Mode)
	case *msg.Cancel:
		if r.Why == nil { // others have no answer
			w.questions[question{cancel: r.Request}] = asked{n, r}
		}
	case *msg.StreamOpen:
		w.questions[question{stream: r.Task}] = asked{n, r}
	case *msg.StreamClose:
		delete(w.questions, question{stream: r.Task})
		delete(w.results, r.Task.Object(model.StreamIndex))
	}
}

// hold adds refs, which may be negative, to the count of each object, and forgets an object whose
// count is no longer positive. An object keeps the n with which it was first held.
func (w *waits) hold(n uint64, refs int, ids ...model.ObjectID) {
	for _, id := range ids {
		r, known := w.results[id]
		if !known {
			r.n = n
		}
		r.refs += refs
		if r.refs > 0 {
			w.results[id] = r
		} else {
			delete(w.results, id)
		}
	}
}

// answered notes an answer. It reports false for a second answer to a cancel.
func (w *waits) answered(answer msg.Answer) bool {
	switch a := answer.(type) {
	case *msg.Notify:
		if a.Mode != msg.WantSafe { // That answer has no value.
			delete(w.results, a.Object)
		}
		if a.Wanted {
			delete(w.questions, question{object: a.Object, mode: a.Mode})
		}
	case *msg.Cancelled:
		_, open := w.questions[question{cancel: a.Request}]
		delete(w.questions, question{cancel: a.Request})
		return open
	}
	return true
}

// again returns the messages that ask once more what those up to number heard had asked. Later ones are
// repeated anyway.
func (w *waits) again(jobID model.JobID, proc model.ProcID, heard uint64) (out []msg.Message) {
	results := slices.SortedFunc(maps.Keys(w.results), model.ByObjectID)
	results = slices.DeleteFunc(results, func(id model.ObjectID) bool { return w.results[id].n > heard })
	for part := range slices.Chunk(results, partSize) {
		out = append(out, &msg.Awaits{Job: jobID, Proc: proc, Objects: part})
	}
	for _, q := range slices.SortedFunc(maps.Keys(w.questions), func(a, b question) int {
		return cmp.Or(cmp.Compare(w.questions[a].n, w.questions[b].n), model.ByObjectID(a.object, b.object),
			cmp.Compare(a.mode, b.mode), slices.Compare(a.stream[:], b.stream[:]), cmp.Compare(a.cancel, b.cancel))
	}) {
		if a := w.questions[q]; a.n <= heard {
			out = append(out, a.again)
		}
	}
	return out
}

// allHeard returns a copy for a new session, in which the owner has heard every question.
func (w *waits) allHeard() *waits {
	heard := newWaits()
	for q, a := range w.questions {
		heard.questions[q] = asked{again: a.again}
	}
	for id, r := range w.results {
		heard.results[id] = result{refs: r.refs}
	}
	return heard
}
