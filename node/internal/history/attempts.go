package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Attempt is one execution of a task. It is compact, because a book keeps hundreds of thousands.
type Attempt struct {
	Task, Parent model.TaskID
	Actor        model.TaskID // the actor that it creates or calls; zero for an ordinary task
	Class        *Class
	Failure      *msg.Value
	Function     string
	Created      int64 // this and the next two are Unix nanoseconds, or 0 for never
	Started      int64
	Ended        int64
	Number       uint32 // which attempt of its task it is, from 0
	Depth        int32  // how deeply the task is nested in other tasks
	PID          int32
	Peer         *string // nil for this one
	// Keeper is the peer that reports the attempt instead of this one, while it is linked. It is nil for none.
	Keeper *string
	State  model.TaskState
	// These are as in an ipc.TaskRow.
	Retried, Rerun bool
	// HasObjects says that some of its arguments were objects. The archive does not keep it.
	HasObjects bool
}

// Fill sets the attempt from the core's report.
func (r *Attempt) Fill(e *msg.Ended, cl *Class) {
	*r = Attempt{
		Task: e.Task, Parent: e.Parent, Class: cl, Function: e.Function, Number: e.Attempt, Depth: int32(e.Depth),
		PID: int32(e.PID), State: e.State, Created: Nanos(e.Created), Started: Nanos(e.Started), Ended: Nanos(e.Ended),
		Actor: e.Actor, HasObjects: len(e.Values) > 0, Retried: e.Retried, Rerun: e.Rerun,
	}
	if e.Failure.Kind != msg.None {
		v := e.Failure
		r.Failure = &v
	}
}

// Nanos is a time in Unix nanoseconds, 0 for the zero time.
func Nanos(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixNano()
}

// FromNanos is the inverse of Nanos.
func FromNanos(n int64) time.Time {
	if n == 0 {
		return time.Time{}
	}
	return time.Unix(0, n)
}

// blockSize is the number of attempts in a block. Allocating one must not cause a noticeable pause.
const blockSize = 1024

// attempts is a ring of the latest attempts. It grows a block at a time, so it never copies them
// all.
type attempts struct {
	// limit is how many attempts are kept.
	limit int

	// ever counts all attempts that were ever added. They are numbered from 0 in that order, and number i is
	// at position i%limit until it is overwritten.
	ever int

	// parts are the ring's positions, in blocks. A block is nil until it is first needed.
	parts []*[blockSize]Attempt

	// digests caches a summary of each run of blockSize attempts, by which a search skips the runs that
	// cannot match. It is a ring too, indexed by the number of the run.
	digests []*Digest
}

func newAttempts(limit int) attempts {
	parts := (limit + blockSize - 1) / blockSize
	return attempts{limit: limit, parts: make([]*[blockSize]Attempt, parts), digests: make([]*Digest, parts)}
}

// at is the attempt with that number. It must still be kept.
func (h *attempts) at(i int) *Attempt {
	i %= h.limit
	return &h.parts[i/blockSize][i%blockSize]
}

// slot is where the next attempt goes.
func (h *attempts) slot() *Attempt {
	i := h.ever % h.limit
	h.ever++
	part := h.parts[i/blockSize]
	if part == nil {
		part = new([blockSize]Attempt)
		h.parts[i/blockSize] = part
	}
	return &part[i%blockSize]
}

func (h *attempts) len() int { return min(h.ever, h.limit) }

// dropped counts the attempts that are no longer kept.
func (h *attempts) dropped() int { return h.ever - h.len() }

// first is when the oldest kept attempt began; zero if there is none.
func (h *attempts) first() time.Time {
	if h.ever == 0 {
		return time.Time{}
	}
	r := h.at(h.dropped())
	return FromNanos(cmp.Or(r.Started, r.Ended)) // an attempt that never ran has no start
}

// appendTo appends all kept attempts, oldest first.
func (h *attempts) appendTo(all []Attempt) []Attempt {
	all = slices.Grow(all, h.len())
	for i := h.dropped(); i < h.ever; i++ {
		all = append(all, *h.at(i))
	}
	return all
}

// before appends the attempts before number at to part, newest first, until part is at its capacity.
func (h *attempts) before(at int, part []Attempt) []Attempt {
	for i := at - 1; i >= h.dropped() && len(part) < cap(part); i-- {
		part = append(part, *h.at(i))
	}
	return part
}

// each calls f with the attempts of a task, or with all if that is zero, oldest first.
func (h *attempts) each(task model.TaskID, f func(*Attempt)) {
	all := task.IsZero()
	for i := h.dropped(); i < h.ever; i++ {
		if !all && i%blockSize == 0 {
			if d := h.digest(i / blockSize); d != nil && !d.Tasks.Covers(task) {
				i += blockSize - 1
				continue
			}
		}
		if r := h.at(i); all || r.Task == task {
			f(r)
		}
	}
}

// NormalTask is the type of an ordinary task in lists.
const NormalTask = ipc.NormalTask

// Row is the attempt as lists show it. self is this peer's ID.
func (r *Attempt) Row(self string) ipc.TaskRow {
	row := ipc.TaskRow{
		TaskID: r.Task.String(), Number: int(r.Task.Seq()), Attempt: int(r.Number), JobID: r.Task.Job().String(),
		FuncName: r.Function, Type: TypeOf(r.Task, r.Actor), State: r.State.String(), Depth: int(r.Depth),
		PeerID: cmp.Or(PeerID(r.At()), self), WorkerPID: int(r.PID), ErrorType: r.ErrorType(),
		Created: FromNanos(r.Created), Started: FromNanos(r.Started), Ended: FromNanos(r.Ended),
		Retried: r.Retried, Rerun: r.Rerun, Function: r.Original(), IsCopy: r.Keeper != nil,
	}
	if r.Class != nil {
		row.Resources = r.Class.Demand
		if group := r.Class.Group(); !group.IsZero() {
			row.GroupID = group.String()
		}
	}
	if !r.Actor.IsZero() {
		row.ActorID = r.Actor.String()
	}
	if !r.Parent.IsZero() {
		row.ParentTaskID = r.Parent.String()
	}
	if f := FailureOf(r.Failure); f != nil && r.State == model.Failed {
		row.ErrorMessage, row.Exception = f.Message, exceptionOf(f)
		row.CauseTaskID, row.CauseFuncName = causeOf(f, row.TaskID)
	}
	return row
}

// At is the book's name for the peer that ran the attempt, "" for this one. See PeerID.
func (r *Attempt) At() string {
	if r.Peer == nil {
		return ""
	}
	return *r.Peer
}

// IsLeftTo reports whether one of the linked peers reports the attempt, so that this one must not.
func (r *Attempt) IsLeftTo(linked map[string]bool) bool { return r.Keeper != nil && linked[*r.Keeper] }

// Original is the attempt's function, also if the call was given a name.
func (r *Attempt) Original() string {
	if r.Class == nil {
		return r.Function
	}
	return cmp.Or(r.Class.Original(), r.Function)
}

// Took is how long the attempt ran, or has run by now, in nanoseconds. It is 0 if it never began.
func (r *Attempt) Took(now int64) int64 {
	if r.Started == 0 {
		return 0
	}
	return max(cmp.Or(r.Ended, now)-r.Started, 0)
}

// causeOf is the task that a failure was passed on from; "" if it is the task's own.
func causeOf(f *model.Failure, task string) (id, function string) {
	if f.TaskID == "" || f.TaskID == task {
		return "", ""
	}
	return f.TaskID, f.Function
}

// FailureOf decodes the failure in a value. It returns nil if there is none, or v is nil.
func FailureOf(v *msg.Value) *model.Failure {
	if v == nil {
		return nil
	}
	if v.Failure != nil {
		return v.Failure
	}
	var f model.Failure
	if v.Bytes == nil || ipc.Unmarshal(v.Bytes, &f) != nil {
		return nil
	}
	return &f
}

// ErrorType names the code that the attempt failed with, "" if it did not fail.
func (r *Attempt) ErrorType() string {
	switch {
	case r.State != model.Failed:
		return ""
	case r.Failure == nil:
		return model.CodeNone.String()
	}
	return r.Failure.Code.String()
}
