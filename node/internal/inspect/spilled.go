package inspect

import (
	"context"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/objects"
	"github.com/raygo/raygo/sched"
)

// maxSpilled bounds the objects that one peer reports as spilled, and maxSpilledAll those of all peers. Further ones
// are listed as in memory.
const (
	maxSpilled    = maxRows
	maxSpilledAll = 10 * maxRows
)

// spilledCopies has the copies at other peers that are on disk. An owner knows who has an object, but not in what form.
type spilledCopies map[copyAt]bool

type copyAt struct {
	peer   string
	object model.ObjectID
}

// spilledElsewhere asks the peers that may hold objects of this peer's jobs which of them are on disk.
func (in *Inspector) spilledElsewhere(ctx context.Context) spilledCopies {
	var peers []string
	in.state.Lock()
	own := in.state.Jobs()
	for id := range own {
		if own[id] {
			peers = append(peers, in.core.OpenAt(id)...)
		}
	}
	in.state.Unlock()
	slices.Sort(peers)
	spilled, q := spilledCopies{}, &ipc.Query{Op: querySpilled}
	askOthers(ctx, in, slices.Compact(peers), q, nestedWait, func(peer string, ids *[]model.ObjectID) {
		for _, id := range *ids {
			if own[id.Job()] && len(spilled) < maxSpilledAll {
				spilled[copyAt{peer, id}] = true
			}
		}
	})
	return spilled
}

// location is where a value is.
type location struct {
	state, peer string
	size        int64
	// info is set if the local store has the value.
	info objects.Info
}

// locate returns the nearest copy of a value: this peer's, or else one that is in memory.
func (in *Inspector) locate(v *sched.ObjectView, spilled spilledCopies) location {
	at := location{state: "PENDING", peer: in.id, size: int64(v.Value.Size)}
	switch v.Value.Kind {
	case msg.Inline:
		at.state, at.size = "INLINE", int64(len(v.Value.Bytes))
	case msg.Composite:
		at.state = "INLINE"
	case msg.Failed:
		at.state = "FAILED"
	case msg.Stored:
		info, here := in.cfg.Store.Info(v.Value.Store)
		onDisk := here && info.State == objects.Spilled
		if here {
			at.info, at.size = info, int64(info.Size)
		} else if len(v.Holders) > 0 {
			i := slices.IndexFunc(v.Holders, func(peer string) bool { return !spilled[copyAt{peer, v.Value.Store}] })
			at.peer, onDisk = v.Holders[max(i, 0)], i < 0
		}
		at.state = "IN_MEMORY"
		if onDisk {
			at.state = "SPILLED"
		}
	}
	return at
}
