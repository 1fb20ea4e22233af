package failover

import (
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Stored is the objects of another peer's job whose bytes are here. It follows what the owner is told.
type Stored map[model.ObjectID]struct{}

// Note updates the set by what a message to the owner says of stored objects.
func (s Stored) Note(message msg.Message) {
	switch m := message.(type) {
	case *msg.Put:
		s.made(m.Object, &m.Value)
	case *msg.Yielded:
		s.made(m.Task.Object(m.Outcome.Index), &m.Outcome.Value)
	case *msg.Done:
		for i := range m.Results {
			s.NoteResult(&m.Results[i])
		}
	case *msg.Holds:
		for _, id := range m.Objects {
			s[id] = struct{}{}
		}
	case *msg.Drops:
		for _, id := range m.Objects {
			delete(s, id)
		}
	}
}

// NoteResult takes one result of a Done.
func (s Stored) NoteResult(r *msg.TaskResult) {
	for i := range r.Outcomes {
		if v := &r.Outcomes[i].Value; v.Kind == msg.Stored {
			s.made(r.Task.Object(r.Outcomes[i].Index), v)
		}
	}
}

// made adds an object if its value is stored under its own ID.
func (s Stored) made(id model.ObjectID, v *msg.Value) {
	if v.Kind == msg.Stored && v.Store == id {
		s[id] = struct{}{}
	}
}
