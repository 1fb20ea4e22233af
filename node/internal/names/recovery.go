package names

import (
	"strings"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

// Recover tells the directory that a person has declared the unreachable peers gone for good. It
// must be called inside a turn.
func (s *Service) Recover() { s.Loop.Step(&msg.DirectoryRecover{}) }

// Keep carries out a person's choice between two directories.
func (s *Service) Keep(name string) error {
	if s.Client {
		return raygo.Fail(raygo.CodeRefused, "a client keeps no directory: run the command at a peer")
	}
	var names []string
	for _, id := range s.view().Choices {
		if msg.DirectoryName(id) == name {
			s.Loop.Do(&msg.DirectoryChoice{Keep: id})
			return nil
		}
		names = append(names, msg.DirectoryName(id))
	}
	if len(names) == 0 {
		return raygo.Fail(raygo.CodeRefused,
			"this peer knows of no second directory; if there is one, 'raygo status' names the peers that do")
	}
	return raygo.Fail(raygo.CodeRefused, "no directory has the ID %q: keep one of %s", name, strings.Join(names, ", "))
}

// founded notes that this peer has begun a directory. The loop is held.
func (s *Service) founded(e *msg.DirectoryFounded) {
	s.Logger.Debug("began a directory", "without", e.Without)
	if e.Continued {
		s.replaced(&msg.DirectoryReplaced{Emptied: e.Emptied})
	}
}

// replaced warns that keys may have lost their values. Each peer does, for the jobs that it owns. The loop is held.
func (s *Service) replaced(e *msg.DirectoryReplaced) {
	text := "most voters of the directory are gone for good, and it goes on from the newest copy that is left: " +
		"the keys of internal_kv may lack their last changes"
	switch {
	case e.Chosen:
		text = "another directory was chosen with 'raygo recover names --keep': internal_kv now has its keys"
	case e.Emptied:
		text = "no copy of the directory is left, so it begins anew: living actors keep their names, " +
			"and the keys of internal_kv are lost"
	}
	s.Logger.Warn("this peer has a new directory", "why", text)
	for j := range s.Jobs.All() {
		if j.Owner() == "" {
			s.Jobs.Warn(j.ID, text, false)
		}
	}
}
