package place

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// HasPenalty reports whether an owner may hold this machine's GPUs or its crowded store against a task, and prefer
// another peer. stores says that the task's function has left results in a store.
func (pl *Placer) HasPenalty(opts *model.Options, stores bool) bool {
	if stores && pl.self.stored > msg.StoreCrowded {
		return true
	}
	return opts.GPU == 0 && pl.self.hasGPUs && slices.ContainsFunc(pl.peerOrder, func(p *peer) bool {
		return !p.hasGPUs && p.totals[model.CPU] > 0 && p.fits(opts)
	})
}
