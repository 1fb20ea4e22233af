package swarm

import (
	"time"

	"github.com/raygo/raygo/objects"
)

// course says whom a flight asks, and for what.
type course uint8

const (
	// checking asks all holders, and checks every block against the manifest.
	checking course = iota
	// makerOnly is how a direct fetch begins. Nobody hashes anything.
	makerOnly
	// spreading is a direct fetch that uses other holders too, once it has the maker's digests.
	spreading
	// describing asks only for the manifest.
	describing
)

// A block from a third peer costs two hashes, which a CPU may compute at only 250 MB/s. That pays if
// the maker has many receivers, or sends much more slowly than that.
const (
	crowd    = 3    // other receivers
	slowRate = 80e6 // bytes per second
)

// makerTries is how often a direct fetch may lose its maker before it gives up.
const makerTries = 2

// uses reports whether the flight has any use for a holder now.
func (f *flight) uses(h *holder) bool {
	if f.shuns(h) && h.name != f.want.Maker {
		return false
	}
	if h.spare {
		uploader := f.holders[f.want.Maker]
		return uploader == nil || uploader.state != holderUp
	}
	return f.course != makerOnly || h.name == f.want.Maker
}

// spread has a direct fetch turn to other holders too.
func (f *flight) spread() {
	if f.course == makerOnly {
		f.course = spreading
	}
}

// spreadIfSlow spreads if the maker is slow, and others could help.
func (f *flight) spreadIfSlow() {
	if f.course != makerOnly || len(f.order) < 2 || f.blocks.n < f.s.cfg.SpreadFrom || f.blocks.none() {
		return
	}
	if st, ok := f.s.Rate(f.want.Maker); ok && st.Rate < slowRate {
		f.spread()
	}
}

// failIfMakerIsSilent ends the flight once Want.Patience is used up. A maker that answers other flights is only busy.
func (f *flight) failIfMakerIsSilent(now time.Time) {
	h := f.holders[f.want.Maker]
	if f.want.Patience == 0 || f.course != makerOnly || h == nil || h.got > 0 {
		return
	}
	deadline := now.Add(-f.want.Patience)
	silent := h.state != holderUp && f.moved.Before(deadline)
	for _, block := range h.asked {
		silent = silent || (block.at.Before(deadline) && h.session.heard.Load() < deadline.UnixNano())
	}
	if silent {
		f.fail(f.goneError(ErrUnreachable))
	}
}

// insists reports whether a holder is to send blocks even if it has just sent them to another peer.
// In a direct fetch only the maker refers to others: its link is the one that all need.
func (f *flight) insists(h *holder) bool {
	return h.avoid != "" || f.course == makerOnly || (f.course == spreading && h.name != f.want.Maker)
}

// window returns how many blocks may be outstanding at a holder, and the least and the most that one
// request asks for.
func (f *flight) window(h *holder) (blocks, least, most int) {
	if f.isUploader(h) {
		return f.uploadWindow(h), 1, f.s.cfg.PerHolder
	}
	if f.course == checking {
		return f.s.cfg.PerHolder, 1, f.s.cfg.PerHolder
	}
	bytes, lanes := h.session.capacity()
	each := int64(f.part.grain.size())
	if f.course == spreading {
		// Few enough that a slow holder keeps little from the others.
		bytes = max(bytes, objects.BlockSize/int64(len(f.order)), 2*each)
		blocks = int(min(bytes/each, maxAsked))
		return blocks, 1, blocks
	}
	if f.want.Size >= widenAt && h.got > 0 {
		h.session.widen()
	}
	// Each lane has a request to answer and one in reserve.
	requests := int64(2 * lanes)
	bytes = max(bytes, objects.BlockSize, requests*each)
	step := int(min(bytes/requests, 2*objects.BlockSize) / each)
	return int(min(bytes/each, maxAsked)), step, step
}
