package drill

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// A Journal is the path of a file in which programs and tasks note what they see. The checks of a
// drill read that file, so their evidence does not depend on the cluster under test.
type Journal string

// What a note is about, if not about a round of a use.
const (
	noteReady = "ready" // The program has made its actors and groups.
	noteAlive = "alive" // The program runs. The value is its job.
	noteEnded = "ended"
	noteRan   = "ran"   // A task without retries has begun.
	noteKept  = "kept"  // The value is the ID of a medium value that the job keeps.
	noteNamed = "named" // The value is a name, and the ID of the actor that a program got for it.
)

// A note is one line of a journal, in JSON.
type note struct {
	// About is one of the constants above, or the name of a use. It must stay the first field,
	// because read finds lines by their beginning.
	About string
	// Round is the round of the use, from 0.
	Round int
	// Value is the answer as text. If there was an error, it is empty and Err has the message.
	Value string
	Err   string
	// Kinds has the texts of those errorKinds that the error matches.
	Kinds []string

	Time time.Time
	// Peer is the ID of the peer at which the note was written.
	Peer string
	// Copy is a random ID of one run of the program, since a submitted program may start again. It
	// is 0 in the notes of tasks.
	Copy uint64
}

// errorKinds are the errors that the invariants tell apart.
var errorKinds = []error{
	raygo.ErrNotKnownYet, raygo.ErrPeerDied, raygo.ErrOwnerDied, raygo.ErrWorkerCrashed, raygo.ErrObjectLost,
	raygo.ErrActorUnavailable, raygo.ErrActorDied, raygo.ErrNoActor,
}

// is reports whether the note's error is of one of these kinds.
func (n note) is(kinds ...error) bool {
	return slices.ContainsFunc(kinds, func(kind error) bool { return slices.Contains(n.Kinds, kind.Error()) })
}

// copyKey is the context key for note.Copy.
type copyKey struct{}

// write appends n, with failure as its error if that is not nil. It writes nothing once ctx has
// ended: a simulated process cannot be killed, so it counts as dead from then on.
func (j Journal) write(ctx context.Context, n note, failure error) {
	if ctx.Err() != nil {
		return
	}
	if failure != nil {
		n.Value = ""
		n.Err = failure.Error()
	}
	for _, kind := range errorKinds {
		if errors.Is(failure, kind) {
			n.Kinds = append(n.Kinds, kind.Error())
		}
	}
	n.Time, n.Peer = time.Now(), raygo.Info(ctx).Peer
	n.Copy, _ = ctx.Value(copyKey{}).(uint64)
	f, err := os.OpenFile(string(j), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return // the drill is over, or will miss the note
	}
	defer f.Close()
	_ = json.NewEncoder(f).Encode(n)
}

// read returns the notes about one thing, in the order in which they were written.
func (j Journal) read(about string) (notes []note) {
	text, _ := os.ReadFile(string(j)) // the invariants miss what cannot be read
	prefix := []byte(`{"About":"` + about + `"`)
	for line := range bytes.Lines(text) {
		var n note
		if bytes.HasPrefix(line, prefix) && json.Unmarshal(line, &n) == nil {
			notes = append(notes, n)
		}
	}
	return notes
}
