package raygo

import (
	"bytes"
	"context"
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Sizes of a journal, in bytes.
const (
	journalLimit = 64 << 20  // above it, calls and puts wait for the job's log
	journalValue = 32 << 20  // a larger value is not kept
	receiptEvery = 256 << 10 // above it, the job is asked for a receipt
	recordSize   = 128       // what a record takes beside its contents
)

// journal keeps what the driver of a detached job has sent, until a receipt confirms that the job's
// log has it. The next attachment sends again what the log lacks: see longlived.go in package ipc.
type journal struct {
	// first is the process ID by which the job knows this driver. Later attachments inherit it.
	first model.ProcID
	// size is the sum of the records' sizes, in bytes.
	size atomic.Int64

	sending sync.Mutex // keeps records in the order of their frames, and guards sealed
	sealed  bool       // the next attachment has taken the records

	// Guarded by s.mu.
	records []record
	// asked is how many records, from the first on, the awaited receipt covers. It is 0 if none is
	// awaited.
	asked int
}

// record is a Submit, a Put, or a frame that does no harm if it is repeated.
type record struct {
	// task is the ID of the call or the Put. It is zero for any other frame.
	task  model.TaskID
	frame []byte
	class *class      // of a Submit
	large *largeValue // of a Put whose frame names a place in the store
}

// largeValue is a copy of a value that was put into the store, kept so that it can be stored again.
type largeValue struct {
	format ipc.Format
	bytes  []byte // nil above journalValue
	nested []model.ObjectID
}

func (r *record) size() int64 {
	n := recordSize + len(r.frame)
	if r.large != nil {
		n += len(r.large.bytes)
	}
	return int64(n)
}

// receipt returns the ID of a pseudo-object. The peer answers a Want for it once the job's log has
// all that this attachment has sent before.
func (s *attachment) receipt() model.ObjectID { return model.Receipt(s.welcome.Job, s.welcome.Proc) }

// sendContinue sends a Continue frame, which ties this attachment to the driver's earlier ones. It
// ignores errors, since the reader notices a broken connection.
func (s *attachment) sendContinue(c ipc.Continue) {
	_ = s.out.soon(ipc.AppendBody(nil, ipc.TypeContinue, &c))
}

// send sends a frame that the job must not miss. Without an error it has gone, or goes in the next attachment.
func (s *attachment) send(r record) error {
	j := s.journal
	if j == nil {
		if err := s.out.soon(r.frame); err != nil {
			return s.sendError(err)
		}
		return nil
	}
	j.sending.Lock()
	defer j.sending.Unlock()
	if j.sealed || !r.task.IsZero() && s.ctx.Err() != nil && !s.suspended() {
		return s.failure()
	}
	r.frame = bytes.Clone(r.frame)
	s.mu.Lock()
	j.records = append(j.records, r)
	s.mu.Unlock()
	_ = s.out.soon(r.frame)
	if j.size.Add(r.size()) > receiptEvery {
		s.askReceipt()
	}
	return nil
}

// keepLarge copies a value that goes into the store, if the attachment has a journal.
func (s *attachment) keepLarge(f ipc.Format, b []byte, nested []model.ObjectID) *largeValue {
	switch {
	case s.journal == nil:
		return nil
	case len(b) > journalValue:
		return &largeValue{}
	}
	return &largeValue{format: f, bytes: bytes.Clone(b), nested: slices.Clone(nested)}
}

// askReceipt asks for a receipt of all records, unless one is awaited. journal.sending is held.
func (s *attachment) askReceipt() {
	j := s.journal
	s.mu.Lock()
	ask := j.asked == 0 && len(j.records) > 0
	if ask {
		j.asked = len(j.records)
	}
	s.mu.Unlock()
	if ask {
		_ = s.out.soon(ipc.AppendWant(nil, ipc.WantValue, []model.ObjectID{s.receipt()}))
	}
}

// confirmed drops the records that a receipt covers. s.mu is held.
func (s *attachment) confirmed() {
	j := s.journal
	for i := range j.asked {
		j.size.Add(-j.records[i].size())
	}
	j.records, j.asked = slices.Delete(j.records, 0, j.asked), 0
	s.wakeCallers()
}

// awaitJournal waits while the journal is full.
func (sc *scope) awaitJournal(ctx context.Context) error {
	s, j := sc.s, sc.s.journal
	for j != nil && j.size.Load() > journalLimit {
		j.sending.Lock()
		s.askReceipt()
		j.sending.Unlock()
		if err := sc.waitToCall(ctx, func() bool { return j.asked > 0 }); err != nil {
			return waitError(ctx, "wait until the job's log has the earlier calls and puts", err)
		}
	}
	return nil
}

// takeOver makes s the session's attachment in place of an earlier one to the same detached job.
func (s *attachment) takeOver(ctx context.Context, earlier *attachment) error {
	lacking, err := s.lackingOf(ctx, earlier)
	if err != nil {
		return err
	}
	for _, r := range lacking {
		if err := s.resend(ctx, r); err != nil {
			return err
		}
	}
	s.last.Store(s) // from here on, refs move to s
	s.adoptEverything(earlier)
	for _, r := range lacking {
		if r.task.IsZero() {
			_ = s.send(r) // it is kept even if the connection is lost
		}
	}
	if s.journal != nil && earlier.journal != nil {
		s.sendContinue(ipc.Continue{First: s.journal.first, Done: true})
		earlier.mu.Lock()
		earlier.journal.records, earlier.journal.asked = nil, 0
		earlier.mu.Unlock()
	}
	return nil
}

// lackingOf returns the records of an earlier attachment that the job's log lacks; none if the job cannot say.
func (s *attachment) lackingOf(ctx context.Context, earlier *attachment) ([]record, error) {
	j := earlier.journal
	if j == nil || s.journal == nil {
		return nil, nil
	}
	s.sendContinue(ipc.Continue{First: j.first})
	s.mu.Lock()
	receipt := s.useLocked(s.receipt())
	s.mu.Unlock()
	defer s.unuse(receipt)
	if err := (&scope{s: s}).waitValue(ctx, receipt, codecOf[[]byte]()); err != nil {
		return nil, err
	}
	j.sending.Lock()
	defer j.sending.Unlock()
	j.sealed = true
	last := receipt.out.Load()
	if last.kind != ipc.ValueInline {
		return nil, s.failure()
	}
	s.journal.first = j.first
	earlier.mu.Lock()
	defer earlier.mu.Unlock()
	i := slices.IndexFunc(j.records, func(r record) bool {
		return !r.task.IsZero() && bytes.Equal(r.task[:], last.bytes)
	})
	return slices.Clone(j.records[i+1:]), nil
}

// classInSubmit is where a Submit frame has the number of its class: after the header and the task.
const classInSubmit = 5 + len(model.TaskID{})

// resend sends a Submit or a Put of an earlier attachment, and skips other records.
func (s *attachment) resend(ctx context.Context, r record) error {
	switch {
	case r.task.IsZero():
		return nil
	case r.class != nil:
		r.class = s.define(r.class.key, r.class.def)
		defer r.class.release()
		binary.LittleEndian.PutUint32(r.frame[classInSubmit:], r.class.id)
	case r.large != nil:
		id := r.task.Object(0)
		v := s.storeAgain(ctx, id, r.large)
		if err := ctx.Err(); err != nil {
			return err
		}
		r.frame = ipc.AppendPut(nil, id, &v, r.large.nested)
	}
	return s.send(r)
}

// storeAgain writes a value into the new attachment's store. If it cannot, it returns the object's failure.
func (s *attachment) storeAgain(ctx context.Context, id model.ObjectID, v *largeValue) ipc.Value {
	const lost = "object %s was put just before this program lost its peer, and had not reached the job: "
	if v.bytes == nil {
		return lostValue(lost+"a value above %d MiB is not kept for resending, so put it again", id, journalValue>>20)
	}
	stored, err := (&scope{s: s}).store(ctx, id, v.format, v.bytes)
	if err != nil {
		return lostValue(lost+"it could not be stored again: %v", id, err)
	}
	return stored
}

func lostValue(format string, args ...any) ipc.Value {
	f := model.Fail(model.CodeObjectLost, format, args...)
	return ipc.Value{Kind: ipc.ValueFailed, Code: f.Code, Bytes: ipc.Marshal(f)}
}

// lostWhileAway is the failure of an object that the program has held all along, and that its job does not have.
func lostWhileAway(id model.ObjectID) ipc.Value {
	return lostValue("object %s, or an argument of its call, was lost while this program was cut off from its job. "+
		"It could not be sent again: the program was away for too long, or the job "+
		"continued from an older log. Make the call or the put again", id)
}

// adoptEverything holds in s all refs and streams that an earlier attachment held.
func (s *attachment) adoptEverything(earlier *attachment) {
	var held []*entry
	earlier.mu.Lock()
	for e := range earlier.table.all() {
		if e.holds > 0 {
			held = append(held, e)
		}
	}
	streams := slices.Collect(maps.Values(earlier.streams))
	earlier.mu.Unlock()
	for _, e := range held {
		s.adopt(&handle{e: e})
	}
	for _, st := range streams {
		s.adoptStream(st)
	}
}
