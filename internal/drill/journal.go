package drill

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// A Journal is the path of a file in which programs and tasks note what they see. The laws read that, so
// nothing that they judge by has passed through the cluster.
type Journal string

// What a note is about, if not about a round of a use.
const (
	noteReady = "ready" // The program has made its actors and groups.
	noteAlive = "alive" // The program runs. The value is its job.
	noteEnded = "ended"
	noteRan   = "ran"   // A task without retries has begun.
	noteNamed = "named" // The value is a name, and the ID of the actor that a program got for it.
)

type note struct {
	About string
	Round int
	Value string
	Err   string
	// Undecided says that the error is ErrNotKnownYet.
	Undecided bool

	Time time.Time
	Peer string
	Copy uint64 // tells the runs of a submitted program apart
}

type copyKey struct{}

// write adds a note. A process whose context has ended counts as dead, since a simulated one cannot be killed.
func (j Journal) write(ctx context.Context, n note, failure error) {
	if ctx.Err() != nil {
		return
	}
	if failure != nil {
		n.Value, n.Err, n.Undecided = "", failure.Error(), errors.Is(failure, raygo.ErrNotKnownYet)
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
	text, _ := os.ReadFile(string(j)) // the laws miss what cannot be read
	prefix := []byte(`{"About":"` + about + `"`)
	for line := range bytes.Lines(text) {
		var n note
		if bytes.HasPrefix(line, prefix) && json.Unmarshal(line, &n) == nil {
			notes = append(notes, n)
		}
	}
	return notes
}
