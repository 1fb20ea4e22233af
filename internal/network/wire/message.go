package wire

import (
	"fmt"
	"reflect"

	"github.com/raygo/raygo/internal/msg"
)

// messages are the cores' messages by their kinds.
var messages = [...]func() msg.Message{
	KindJobOpen:     func() msg.Message { return new(msg.JobOpen) },
	KindJobOver:     func() msg.Message { return new(msg.JobOver) },
	KindClassOf:     func() msg.Message { return new(msg.ClassOf) },
	KindCall:        func() msg.Message { return new(msg.Call) },
	KindBid:         func() msg.Message { return new(msg.Bid) },
	KindAssign:      func() msg.Message { return new(msg.Assign) },
	KindFree:        func() msg.Message { return new(msg.Free) },
	KindDone:        func() msg.Message { return new(msg.Done) },
	KindYielded:     func() msg.Message { return new(msg.Yielded) },
	KindStopTask:    func() msg.Message { return new(msg.StopTask) },
	KindRecallTasks: func() msg.Message { return new(msg.RecallTasks) },
	KindCreditTask:  func() msg.Message { return new(msg.CreditTask) },
	KindProcJoined:  func() msg.Message { return new(msg.ProcJoined) },
	KindProcLeft:    func() msg.Message { return new(msg.ProcLeft) },
	KindHolds:       func() msg.Message { return new(msg.Holds) },
	KindDrops:       func() msg.Message { return new(msg.Drops) },
	KindNamedAs:     func() msg.Message { return new(msg.NamedAs) },
	KindFreeObjects: func() msg.Message { return new(msg.FreeObjects) },
	KindCopyObject:  func() msg.Message { return new(msg.CopyObject) },
	KindLeaving:     func() msg.Message { return new(msg.Leaving) },
	KindRollCall:    func() msg.Message { return new(msg.RollCall) },
	KindPresent:     func() msg.Message { return new(msg.Present) },
	KindOwns:        func() msg.Message { return new(msg.Owns) },
	KindReplica:     func() msg.Message { return new(msg.Replica) },
	KindNumbered:    func() msg.Message { return new(msg.Numbered) },
	KindCommitted:   func() msg.Message { return new(msg.Committed) },
	KindAwaits:      func() msg.Message { return new(msg.Awaits) },
	KindInventory:   func() msg.Message { return new(msg.Inventory) },
	KindRejoin:      func() msg.Message { return new(msg.Rejoin) },
	KindSubmit:      func() msg.Message { return new(msg.Submit) },
	KindPut:         func() msg.Message { return new(msg.Put) },
	KindWant:        func() msg.Message { return new(msg.Want) },
	KindBorrow:      func() msg.Message { return new(msg.Borrow) },
	KindRelease:     func() msg.Message { return new(msg.Release) },
	KindCancel:      func() msg.Message { return new(msg.Cancel) },
	KindStreamOpen:  func() msg.Message { return new(msg.StreamOpen) },
	KindStreamTaken: func() msg.Message { return new(msg.StreamTaken) },
	KindStreamClose: func() msg.Message { return new(msg.StreamClose) },
	KindFetchLost:   func() msg.Message { return new(msg.FetchLost) },
	KindReplicate:   func() msg.Message { return new(msg.Replicate) },
	KindNotify:      func() msg.Message { return new(msg.Notify) },
	KindStreamState: func() msg.Message { return new(msg.StreamState) },
	KindCancelled:   func() msg.Message { return new(msg.Cancelled) },
	KindLimits:      func() msg.Message { return new(msg.Limits) },
	KindSave:        func() msg.Message { return new(msg.Save) },
	KindSaved:       func() msg.Message { return new(msg.Saved) },
	KindGoodbye:     func() msg.Message { return new(msg.Goodbye) },
	KindSurvey:      func() msg.Message { return new(msg.Survey) },
	KindRoom:        func() msg.Message { return new(msg.Capacity) },
	KindReserve:     func() msg.Message { return new(msg.Reserve) },
	KindReserved:    func() msg.Message { return new(msg.Reserved) },
	KindUnreserve:   func() msg.Message { return new(msg.Unreserve) },
	KindFetched:     func() msg.Message { return new(msg.Fetched) },

	KindClassesReleased: func() msg.Message { return new(msg.ClassesReleased) },
	KindRegistry:        func() msg.Message { return new(msg.Registry) },
	KindScriptRuns:      func() msg.Message { return new(msg.ScriptRuns) },
	KindProceed:         func() msg.Message { return new(msg.Proceed) },
	KindBring:           func() msg.Message { return new(msg.Bring) },

	KindInquiry:       func() msg.Message { return new(msg.Inquiry) },
	KindTally:         func() msg.Message { return new(msg.Tally) },
	KindRouteRequest:  func() msg.Message { return new(msg.RouteRequest) },
	KindRouteOrder:    func() msg.Message { return new(msg.RouteOrder) },
	KindRouteOpened:   func() msg.Message { return new(msg.RouteOpened) },
	KindRouteClass:    func() msg.Message { return new(msg.RouteClass) },
	KindDirectCalls:   func() msg.Message { return new(msg.DirectCalls) },
	KindDirectAnswers: func() msg.Message { return new(msg.DirectAnswers) },
	KindOwnerless:     func() msg.Message { return new(msg.Ownerless) },
	KindReferral:      func() msg.Message { return new(msg.Referral) },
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
func fresh(k Kind) msg.Message {
	if int(k) >= len(messages) || messages[k] == nil {
		return nil
	}
	return messages[k]()
}

// Encode calls each with the frames of a message, in order, and each may keep them. It splits a long
// batch. If a single task or result does not fit, it goes on with the rest and returns a *TooLargeError.
func Encode(m msg.Message, each func(frame []byte) error) error {
	var left []msg.Message
	if err := encode(m, each, &left); err != nil || left == nil {
		return err
	}
	return &TooLargeError{Unsent: left, limit: limitOf(kinds[reflect.TypeOf(m)])}
}

// TooLargeError names the parts of a message that were not sent. It matches ErrTooLarge.
type TooLargeError struct {
	Unsent []msg.Message
	limit  int
}

func (e *TooLargeError) Error() string {
	return fmt.Sprintf("%v: the limit is %d bytes and %d values", ErrTooLarge, e.limit, maxElements)
}
func (*TooLargeError) Unwrap() error { return ErrTooLarge }

// encode passes each the frames of one message. A large message is halved while it has a list to
// halve, and is then cut into parts. One above its limit is added to unsent instead.
func encode(m msg.Message, each func(frame []byte) error, unsent *[]msg.Message) error {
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
		if err := encode(left, each, unsent); err != nil {
			return err
		}
		return encode(right, each, unsent)
	}
	if len(b) > limitOf(k) || listsTooMuch(m) {
		*unsent = append(*unsent, m)
		return nil
	}
	return cut(b, each)
}

// listsTooMuch reports whether a message that cannot be halved has a list that its reader would refuse.
func listsTooMuch(m msg.Message) bool {
	switch m := m.(type) {
	case *msg.Assign:
		return len(m.Tasks[0].Values) > maxElements
	case *msg.Bring:
		return len(m.Sources) > maxElements
	}
	return false
}

// halves splits a batch in two. It returns nil if m is not a batch or has only one element.
func halves(m msg.Message) (left, right msg.Message) {
	switch m := m.(type) {
	case *msg.Assign:
		if n := len(m.Tasks) / 2; n > 0 {
			return &msg.Assign{Class: m.Class, Tasks: m.Tasks[:n], More: true, Actor: m.Actor}, &msg.Assign{
				Class: m.Class, Tasks: m.Tasks[n:], More: m.More, Actor: m.Actor,
			}
		}
	case *msg.Done:
		if n := len(m.Results) / 2; n > 0 { // Stands must arrive with the last results
			return &msg.Done{Results: m.Results[:n]}, &msg.Done{Results: m.Results[n:], Stands: m.Stands}
		}
	case *msg.Holds:
		if n := len(m.Objects) / 2; n > 0 {
			return &msg.Holds{Objects: m.Objects[:n]}, &msg.Holds{Objects: m.Objects[n:]}
		}
	case *msg.Drops:
		if n := len(m.Objects) / 2; n > 0 {
			return &msg.Drops{Objects: m.Objects[:n]}, &msg.Drops{Objects: m.Objects[n:]}
		}
	case *msg.FreeObjects:
		if n := len(m.Objects) / 2; n > 0 {
			return &msg.FreeObjects{Objects: m.Objects[:n]}, &msg.FreeObjects{Objects: m.Objects[n:]}
		}
	}
	return nil, nil
}

// Decode reads a core's message from a frame. For any other kind it returns nil and no error.
func Decode(frame []byte) (msg.Message, error) {
	k, body, err := KindOf(frame)
	if err != nil {
		return nil, err
	}
	return decodeBody(k, body)
}

// decodeBody decodes a message of a kind. It returns neither a message nor an error for a kind that
// this release does not know, which the caller skips.
func decodeBody(k Kind, body []byte) (msg.Message, error) {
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
