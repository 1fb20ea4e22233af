package wire

import (
	"fmt"
	"reflect"

	"github.com/raygo/raygo/sched"
)

// messages are the cores' messages by their kinds.
var messages = [...]func() sched.Message{
	KindJobOpen:     func() sched.Message { return new(sched.JobOpen) },
	KindJobOver:     func() sched.Message { return new(sched.JobOver) },
	KindClassOf:     func() sched.Message { return new(sched.ClassOf) },
	KindCall:        func() sched.Message { return new(sched.Call) },
	KindBid:         func() sched.Message { return new(sched.Bid) },
	KindAssign:      func() sched.Message { return new(sched.Assign) },
	KindFree:        func() sched.Message { return new(sched.Free) },
	KindDone:        func() sched.Message { return new(sched.Done) },
	KindYielded:     func() sched.Message { return new(sched.Yielded) },
	KindStopTask:    func() sched.Message { return new(sched.StopTask) },
	KindRecallTasks: func() sched.Message { return new(sched.RecallTasks) },
	KindCreditTask:  func() sched.Message { return new(sched.CreditTask) },
	KindProcJoined:  func() sched.Message { return new(sched.ProcJoined) },
	KindProcLeft:    func() sched.Message { return new(sched.ProcLeft) },
	KindHolds:       func() sched.Message { return new(sched.Holds) },
	KindDrops:       func() sched.Message { return new(sched.Drops) },
	KindNamedAs:     func() sched.Message { return new(sched.NamedAs) },
	KindFreeObjects: func() sched.Message { return new(sched.FreeObjects) },
	KindCopyObject:  func() sched.Message { return new(sched.CopyObject) },
	KindLeaving:     func() sched.Message { return new(sched.Leaving) },
	KindRollCall:    func() sched.Message { return new(sched.RollCall) },
	KindPresent:     func() sched.Message { return new(sched.Present) },
	KindOwns:        func() sched.Message { return new(sched.Owns) },
	KindReplica:     func() sched.Message { return new(sched.Replica) },
	KindNumbered:    func() sched.Message { return new(sched.Numbered) },
	KindCommitted:   func() sched.Message { return new(sched.Committed) },
	KindAwaits:      func() sched.Message { return new(sched.Awaits) },
	KindInventory:   func() sched.Message { return new(sched.Inventory) },
	KindRejoin:      func() sched.Message { return new(sched.Rejoin) },
	KindSubmit:      func() sched.Message { return new(sched.Submit) },
	KindPut:         func() sched.Message { return new(sched.Put) },
	KindWant:        func() sched.Message { return new(sched.Want) },
	KindBorrow:      func() sched.Message { return new(sched.Borrow) },
	KindRelease:     func() sched.Message { return new(sched.Release) },
	KindCancel:      func() sched.Message { return new(sched.Cancel) },
	KindStreamOpen:  func() sched.Message { return new(sched.StreamOpen) },
	KindStreamTaken: func() sched.Message { return new(sched.StreamTaken) },
	KindStreamClose: func() sched.Message { return new(sched.StreamClose) },
	KindFetchLost:   func() sched.Message { return new(sched.FetchLost) },
	KindReplicate:   func() sched.Message { return new(sched.Replicate) },
	KindNotify:      func() sched.Message { return new(sched.Notify) },
	KindStreamState: func() sched.Message { return new(sched.StreamState) },
	KindCancelled:   func() sched.Message { return new(sched.Cancelled) },
	KindLimits:      func() sched.Message { return new(sched.Limits) },
}

// kinds are the kinds of the cores' messages.
var kinds = func() map[reflect.Type]Kind {
	m := map[reflect.Type]Kind{}
	for k, make := range messages {
		if make != nil {
			m[reflect.TypeOf(make())] = Kind(k)
		}
	}
	return m
}()

// fresh makes the message of a kind, to decode into; nil for a kind that is no
// core's message.
func fresh(k Kind) sched.Message {
	if int(k) >= len(messages) || messages[k] == nil {
		return nil
	}
	return messages[k]()
}

// Encode calls each with the frames of a message, in order. What each is given is
// its own. ErrTooLarge says that a single task or result does not fit.
func Encode(m sched.Message, each func(frame []byte) error) error {
	k := kinds[reflect.TypeOf(m)]
	if k == 0 {
		return fmt.Errorf("encode %T: %w", m, ErrFrame)
	}
	b, err := frame(k, m)
	if err != nil {
		return err
	}
	if len(b) <= maxBatch {
		return each(b)
	}
	if left, right := halves(m); left != nil {
		if err := Encode(left, each); err != nil {
			return err
		}
		return Encode(right, each)
	}
	return cut(b, each)
}

// halves splits a batch in two; nil if the message is none, or has one element.
func halves(m sched.Message) (left, right sched.Message) {
	switch m := m.(type) {
	case *sched.Assign:
		if n := len(m.Tasks) / 2; n > 0 {
			return &sched.Assign{Class: m.Class, Tasks: m.Tasks[:n], More: true}, &sched.Assign{
				Class: m.Class, Tasks: m.Tasks[n:], More: m.More,
			}
		}
	case *sched.Done:
		if n := len(m.Results) / 2; n > 0 { // how the owner stands is said last, when all results are told
			return &sched.Done{Results: m.Results[:n]}, &sched.Done{Results: m.Results[n:], Stands: m.Stands}
		}
	case *sched.Holds:
		if n := len(m.Objects) / 2; n > 0 {
			return &sched.Holds{Objects: m.Objects[:n]}, &sched.Holds{Objects: m.Objects[n:]}
		}
	case *sched.Drops:
		if n := len(m.Objects) / 2; n > 0 {
			return &sched.Drops{Objects: m.Objects[:n]}, &sched.Drops{Objects: m.Objects[n:]}
		}
	case *sched.FreeObjects:
		if n := len(m.Objects) / 2; n > 0 {
			return &sched.FreeObjects{Objects: m.Objects[:n]}, &sched.FreeObjects{Objects: m.Objects[n:]}
		}
	}
	return nil, nil
}

// Decode reads a core's message from a frame. It is nil, without an error, for a
// kind that is another's business or unknown.
func Decode(frame []byte) (sched.Message, error) {
	k, body, err := KindOf(frame)
	if err != nil {
		return nil, err
	}
	return decodeBody(k, body)
}

func decodeBody(k Kind, body []byte) (sched.Message, error) {
	if m := fastBody(k, body); m != nil {
		return m, nil
	}
	m := fresh(k)
	if m == nil {
		return nil, nil
	}
	if err := decode(body, m); err != nil {
		return nil, err
	}
	return m, nil
}
