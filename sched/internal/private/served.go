package private

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// servedState says who gets what a direct call makes.
type servedState uint8

const (
	// toCaller: the caller's peer does, and it is kept until that has acknowledged it.
	toCaller servedState = iota
	// awaitsClaim: it is only kept. The caller's peer was asked to publish the call.
	awaitsClaim
	// toOwner: the owner has claimed the call.
	toOwner
	// toNobody: the caller is gone, and has not published the call.
	toNobody
)

// served is a direct call at its actor's peer. The record goes when the call has ended and nothing of it is kept.
type served struct {
	inlet *inlet
	task  model.TaskID
	class *class
	state servedState
	// carries says that its caller wants medium results in a message.
	carries bool
	// isRunning is true while it counts in inlet.running. isUnheard says that it has ended after its route.
	isRunning, isUnheard bool

	// items and result are what is kept. pins are the refs inside, on which the actor's process has a hold meanwhile.
	items  []*msg.Yielded
	result *msg.TaskResult
	pins   []model.ObjectID
	// bytes is the size of all that and of the call's arguments, and keptBytes of all that alone.
	bytes, keptBytes int

	// detoured has the unanswered calls through the owner that its result must not overtake, up to maxDetoured.
	// hasPublicChildren says that it has made any call through the owner, and hasManyDetoured that some were not noted.
	detoured                           []model.TaskID
	hasPublicChildren, hasManyDetoured bool
}

// stopRunning notes that the call has ended or is forgotten.
func (s *served) stopRunning() {
	in := s.inlet
	if s.isRunning {
		s.isRunning = false
		in.running--
	}
	if in.running == 0 && in.holdsHandle {
		in.holdsHandle = false
		in.t.host.ReleaseLater(in.proc, handleOf(&in.name))
	}
}

func (s *served) weigh(bytes int) {
	s.bytes += bytes
	s.inlet.t.servedBytes += bytes
}

func (s *served) weighKept(bytes int) {
	s.weigh(bytes)
	s.keptBytes += bytes
	s.inlet.keptBytes += bytes
}

// keep counts outcomes that are kept, and holds the refs inside them.
func (s *served) keep(outcomes ...msg.Outcome) {
	s.weighKept(sizeOf(outcomes...))
	for i := range outcomes {
		if refs := outcomes[i].Nested; len(refs) > 0 {
			s.pins = append(s.pins, refs...)
			s.inlet.t.request(&msg.Borrow{Proc: s.inlet.proc, Objects: refs})
		}
	}
}

// askToPublish has the caller's peer publish the call, once.
func (s *served) askToPublish() {
	if s.state == toCaller {
		s.state = awaitsClaim
		s.inlet.out.Publish = append(s.inlet.out.Publish, s.task)
		s.inlet.answer()
	}
}

// takeItem takes an item from the executor. It reports false if that is for the owner.
func (s *served) takeItem(item *msg.Yielded) bool {
	switch s.state {
	case toOwner:
		return false
	case toNobody:
		s.inlet.t.host.Discard(s.task, []msg.Outcome{item.Outcome})
		return true
	case toCaller, awaitsClaim:
	}
	s.items = append(s.items, item)
	s.keep(item.Outcome)
	if !isPrivateValue(&item.Outcome) {
		s.askToPublish()
	}
	if in := s.inlet; s.state == toCaller && !in.isClosed {
		in.out.Items = append(in.out.Items, *item)
		in.grow(sizeOf(item.Outcome))
	}
	return true
}

// takeResult takes the end of the call from the executor. It reports false if that is for the owner.
func (s *served) takeResult(r *msg.TaskResult) bool {
	if s.state == toOwner || s.state == toNobody {
		if s.state == toNobody {
			s.inlet.t.count(r.Status == model.StatusOK)
			s.inlet.t.host.Discard(s.task, r.Outcomes)
		}
		s.forget()
		return s.state == toNobody
	}
	kept := *r
	kept.Outcomes = slices.Clone(r.Outcomes) // They belong to the core's caller.
	s.result, s.isUnheard = &kept, s.inlet.isClosed
	s.stopRunning()
	s.keep(kept.Outcomes...)
	size := sizeOf(kept.Outcomes...)
	isForCaller := r.Status == model.StatusNotStarted || endsPrivately(r, &s.class.spec.Options, true)
	if !isForCaller || size > maxCallBytes || len(s.detoured) > 0 || s.hasManyDetoured {
		s.askToPublish()
	}
	if in := s.inlet; s.state == toCaller && !in.isClosed {
		in.out.Results = append(in.out.Results, kept)
		in.grow(size)
	}
	return true
}

// acknowledged drops what the caller's peer has, and passes its wishes on to a generator.
func (s *served) acknowledged(ack *msg.DirectAck) {
	t := s.inlet.t
	if ack.Done && s.result != nil {
		s.forget()
		return
	}
	s.carries = s.carries && !ack.Store
	for len(s.items) > 0 && s.items[0].Outcome.Index < ack.Items {
		s.weighKept(-sizeOf(s.items[0].Outcome))
		s.items[0], s.items = nil, s.items[1:]
	}
	switch {
	case ack.Stop && (s.hasPublicChildren || len(t.children[s.task]) > 0): // The owner cancels those too.
		s.askToPublish()
	case ack.Stop:
		t.run.Stop(&msg.StopTask{Task: s.task, Award: msg.FirstAward})
	case ack.Taken > 0:
		t.run.Credit(&msg.CreditTask{Task: s.task, N: ack.Taken})
	}
}

// letGo drops all that is kept. The holds on its refs end after the reports that are on their way to the owner.
func (s *served) letGo() {
	in, pins := s.inlet, s.pins
	s.weighKept(-s.keptBytes)
	s.weigh(-s.bytes)
	s.items, s.result, s.pins = nil, nil, nil
	if len(pins) > 0 {
		in.t.host.ReleaseLater(in.proc, pins)
	}
	if in.isEnding {
		in.t.host.RetryEnd(in.proc)
	}
}

// forget drops the record.
func (s *served) forget() {
	in := s.inlet
	s.stopRunning()
	s.letGo()
	for _, id := range s.detoured {
		delete(in.t.detoured, id)
	}
	delete(in.t.served, s.task)
	delete(in.calls, s)
	in.mayGo()
}

// discard deletes what the call has made, because nobody will ask for it.
func (s *served) discard() {
	t := s.inlet.t
	for _, item := range s.items {
		t.host.Discard(s.task, []msg.Outcome{item.Outcome})
	}
	if s.result != nil {
		t.host.Discard(s.task, s.result.Outcomes)
	}
}
