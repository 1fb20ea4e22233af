package swarm

import (
	"context"
	"slices"
	"time"
)

// An object should cross the link between two sites once. So the peers of a site agree on one of them to fetch it, and
// the others take its blocks from that one. A flight that has such a source at its own site asks far holders for
// nothing but digests, until the source fails it.

// Sites says where other peers are.
type Sites interface {
	// IsFar reports whether a peer is known to be at another site. It must not block.
	IsFar(peer string) bool
	// Importer returns the peer of this site that has what a far maker holds, or is fetching it. It returns "" if this
	// peer is to do that.
	Importer(ctx context.Context, w *Want) string
}

const (
	// importFrom is the size below which an object crosses for each reader, since agreeing would cost more.
	importFrom = 256 << 10
	// nearPatience is how long a flight goes without a block before it turns to far holders after all.
	nearPatience = 5 * time.Second
)

func (s *Swarm) isFar(peer string) bool { return s.cfg.Sites != nil && s.cfg.Sites.IsFar(peer) }

// findNearSource sets nearSource, or begins to find it.
func (f *flight) findNearSource() {
	maker := f.holders[f.want.Maker]
	switch {
	case maker == nil || f.over || f.course == describing:
	case !maker.far:
		f.nearSource = maker
	case f.want.Size >= importFrom:
		f.seeksImporter = true
		f.help(func() { f.post(evImporter{f.s.cfg.Sites.Importer(f.ctx, &f.want)}) })
	}
}

// evImporter reports the result of Sites.Importer.
type evImporter struct{ peer string }

func (e evImporter) apply(f *flight) {
	f.seeksImporter = false
	f.nearSource = f.addHolder(e.peer, false)
	if f.nearSource != nil {
		f.nearSource.far = false
		f.spread()
	}
}

// reviewNearSource gives up a source that has failed, lacks the object, or makes no progress.
func (f *flight) reviewNearSource(now time.Time) {
	h := f.nearSource
	if h == nil {
		return
	}
	isLost := h.state == holderLacks || h.state == holderBanned || h.state == holderIdle && h.fails > 0
	if isLost || f.opened && now.Sub(f.moved) >= nearPatience {
		f.nearSource = nil
	}
}

// shuns reports whether a holder is asked for no blocks, because of where it is.
func (f *flight) shuns(h *holder) bool { return h.far && (f.seeksImporter || f.nearSource != nil) }

// awaitsImporter reports whether another peer of this site brings the object here.
func (f *flight) awaitsImporter() bool {
	return f.nearSource != nil && f.nearSource.name != f.want.Maker
}

// hasNeighbour reports whether another peer of this site has or wants the object.
func (f *flight) hasNeighbour() bool {
	return slices.ContainsFunc(f.order, func(h *holder) bool { return !h.far })
}
