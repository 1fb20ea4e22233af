package msg

import "github.com/raygo/raygo/internal/model"

// Request is what a process asks of its job: an event at the peer that owns the job, and
// a message to it from the peer that the process is attached to.
type Request interface {
	Event
	Message
	Asker() model.ProcID
}

// Asker is the process that asks.
func (e *Submit) Asker() model.ProcID { return e.Proc }

// Asker is the process that asks.
func (e *Put) Asker() model.ProcID { return e.Proc }

// Asker is the process that asks.
func (e *Want) Asker() model.ProcID { return e.Proc }

// Asker is the process that asks.
func (e *Borrow) Asker() model.ProcID { return e.Proc }

// Asker is the process that asks.
func (e *Release) Asker() model.ProcID { return e.Proc }

// Asker is the process that asks.
func (e *Cancel) Asker() model.ProcID { return e.Proc }

// Asker is the process that asks.
func (e *StreamOpen) Asker() model.ProcID { return e.Proc }

// Asker is the process that asks.
func (e *StreamTaken) Asker() model.ProcID { return e.Proc }

// Asker is the process that asks.
func (e *StreamClose) Asker() model.ProcID { return e.Proc }

// Asker is the process that asks.
func (e *FetchLost) Asker() model.ProcID { return e.Proc }

// Asker is the process that asks.
func (e *Replicate) Asker() model.ProcID { return e.Proc }

func (*Submit) message()      {}
func (*Put) message()         {}
func (*Want) message()        {}
func (*Borrow) message()      {}
func (*Release) message()     {}
func (*Cancel) message()      {}
func (*StreamOpen) message()  {}
func (*StreamTaken) message() {}
func (*StreamClose) message() {}
func (*FetchLost) message()   {}
func (*Replicate) message()   {}

// Answer is what a process is told: an effect at the peer that it is attached to, and a
// message to that one from the peer that owns the job.
type Answer interface {
	Effect
	Message
	Reader() model.ProcID
}

// Reader is the process that is told.
func (e *Notify) Reader() model.ProcID { return e.Proc }

// Reader is the process that is told.
func (e *StreamState) Reader() model.ProcID { return e.Proc }

// Reader is the process that is told.
func (e *Cancelled) Reader() model.ProcID { return e.Proc }

// Reader is the process that is told.
func (e *Limits) Reader() model.ProcID { return e.Proc }

func (*Notify) message()      {}
func (*StreamState) message() {}
func (*Cancelled) message()   {}
func (*Limits) message()      {}
