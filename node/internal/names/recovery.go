package names

import (
	"strings"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// Recover tells the registry that a person has declared the unreachable peers gone for good. It
// must be called inside a turn.
func (s *Service) Recover() { s.Loop.Step(&msg.RegistryRecover{}) }

// Keep carries out a person's choice between two registries.
func (s *Service) Keep(name string) error {
	if s.Client {
		return model.Fail(model.CodeRefused, "a client does not store the name registry: run the command on a peer")
	}
	var names []string
	for _, id := range s.view().Choices {
		if msg.RegistryName(id) == name {
			s.Loop.Do(&msg.RegistryChoice{Keep: id})
			return nil
		}
		names = append(names, msg.RegistryName(id))
	}
	if len(names) == 0 {
		return model.Fail(model.CodeRefused,
			"this peer knows of no second name registry; if there is one, 'raygo status' names the peers that do")
	}
	return model.Fail(model.CodeRefused,
		"no name registry has the ID %q: keep one of %s", name, strings.Join(names, ", "))
}

// founded notes that this peer has begun a registry. The loop is held.
func (s *Service) founded(e *msg.RegistryFounded) {
	s.Logger.Debug("created the name registry", "without", e.Without)
	if e.Continued {
		s.replaced(&msg.RegistryReplaced{Emptied: e.Emptied})
	}
}

// replaced warns that keys may have lost their values. Each peer does, for the jobs that it owns. The loop is held.
func (s *Service) replaced(e *msg.RegistryReplaced) {
	text := "a majority of the name registry's voters are permanently lost, so it continues from the newest " +
		"remaining copy: the keys of internal_kv may lack their last changes"
	switch {
	case e.Chosen:
		text = "another name registry was chosen with 'raygo recover names --keep': internal_kv now has its keys"
	case e.Emptied:
		text = "no copy of the name registry is left, so a new one was created: living actors keep their names, and " +
			"the keys of internal_kv are lost"
	}
	s.Logger.Warn("this peer has a new name registry", "why", text)
	for j := range s.Jobs.All() {
		if j.Owner() == "" {
			s.Jobs.Warn(j.ID, text, false)
		}
	}
}
