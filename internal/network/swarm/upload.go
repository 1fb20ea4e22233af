package swarm

import (
	"cmp"
	"maps"
	"sync"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/raygo/raygo/objects"
)

// An upload is the transfer of a program from the peer where its job began, which is often a laptop on a slow link.
// That peer sends each block once, compressed unless the link is fast, and the receivers pass it on.

const (
	// maxReceivers is how many peers get blocks from the uploader at a time. With more, no block would be complete
	// before all are. With one, a slow receiver would hold up the cluster.
	maxReceivers = 2
	// uploadHints is how many other fetching peers a flight dials without being referred to them. Every peer of a job
	// fetches its program, and in a large cluster each dial opens a connection.
	uploadHints = 2
	// receiverIdle is how long a receiver keeps its place without taking a block.
	receiverIdle = 10 * time.Second
	// uploadIdle is how long an upload is remembered after its last block.
	uploadIdle = time.Minute
	// slowerBy is how many times longer than the upload's quickest block another must take for its receiver to count as
	// slow. Up to that, the uploader's own link may be the cause, since the number of its receivers varies.
	slowerBy = 4
)

// uploads records who got which block of a program. It has at most one entry for each program at this peer.
type uploads struct {
	mu    sync.Mutex
	byCID map[cid.Cid]*upload
}

type upload struct {
	size uint64
	// sends has the latest send of each block that was sent.
	sends map[int]*blockSend
	// quickest is the shortest time that a send has taken, scaled to a whole block. It is 0 until one was measured.
	quickest time.Duration
	// receivers has the peers that get blocks from here, and when each last took one.
	receivers map[string]time.Time
	lastSent  time.Time
}

// blockSend is the sending of one block of an upload.
type blockSend struct {
	to string
	// ended is zero while the block is being written.
	began, ended time.Time
}

// isOverdue reports whether a block should have reached other peers by now, so that it is worth sending again. On a
// slow uplink every block takes long, and a second copy would only make all of them slower.
func (x *upload) isOverdue(b *blockSend, now time.Time) bool {
	if b.ended.IsZero() {
		return x.quickest > 0 && now.Sub(b.began) > slowerBy*x.quickest
	}
	return now.Sub(b.ended) > b.ended.Sub(b.began)/slowerBy // its last bytes were still on their way
}

// admit decides how to answer a peer's request for a block: with typeBlock, or with a refusal and the peer to ask
// instead. After typeBlock the caller must call written.
func (u *uploads) admit(src source, block int, to string, flags askFlags, now time.Time) (frameType, string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	x := u.byCID[src.CID]
	if x == nil {
		x = &upload{size: src.size, sends: map[int]*blockSend{}, receivers: map[string]time.Time{}}
		u.byCID[src.CID] = x
	}
	maps.DeleteFunc(x.receivers, func(_ string, at time.Time) bool { return now.Sub(at) > receiverIdle })
	_, isReceiver := x.receivers[to]
	if !isReceiver && len(x.receivers) >= maxReceivers && !flags.has(askInsist) {
		for receiver := range x.receivers {
			return typeBusy, receiver
		}
	}
	if earlier := x.sends[block]; earlier != nil && earlier.to != to && !flags.has(askInsist) {
		if !flags.has(askOverdue) || !x.isOverdue(earlier, now) {
			return typeElsewhere, earlier.to
		}
	}
	x.sends[block] = &blockSend{to: to, began: now}
	x.receivers[to] = now
	x.lastSent = now
	return typeBlock, ""
}

// written records the end of a send that admit has allowed. bytes is its size on the wire, or 0 if it has failed.
func (u *uploads) written(src source, block int, to string, bytes int, now time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	x := u.byCID[src.CID]
	if x == nil {
		return
	}
	b := x.sends[block]
	if b == nil || b.to != to || !b.ended.IsZero() { // another send has taken its place
		return
	}
	b.ended, x.lastSent = now, now
	if bytes >= batchBytes { // less may only have reached a buffer
		took := max(time.Duration(float64(now.Sub(b.began))*objects.BlockSize/float64(bytes)), 1)
		x.quickest = min(cmp.Or(x.quickest, took), took)
	}
}

// isWriting reports whether a block is being sent.
func (x *upload) isWriting() bool {
	for _, b := range x.sends {
		if b.ended.IsZero() {
			return true
		}
	}
	return false
}

// forget frees the place of a receiver that is gone.
func (u *uploads) forget(peer string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, x := range u.byCID {
		delete(x.receivers, peer)
	}
}

func (u *uploads) tidy(now time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	maps.DeleteFunc(u.byCID, func(_ cid.Cid, x *upload) bool {
		return now.Sub(x.lastSent) > uploadIdle && !x.isWriting()
	})
}

// Uploaded says how many bytes of a program this peer has sent lately, before compression, and how many it has.
// Both are 0 if nobody has asked for it.
func (s *Swarm) Uploaded(c cid.Cid) (sent, size uint64) {
	s.uploads.mu.Lock()
	defer s.uploads.mu.Unlock()
	x := s.uploads.byCID[c]
	if x == nil {
		return 0, 0
	}
	return min(uint64(byCID.offset(len(x.sends))), x.size), x.size
}

// isUploader reports whether a holder is the peer from which a program spreads.
func (f *flight) isUploader(h *holder) bool { return f.want.Object.IsZero() && h.name == f.want.Maker }

// uploadWindow is how many blocks may be outstanding at the uploader. It starts small, since all peers wait for the
// blocks that a slow one has asked for.
func (f *flight) uploadWindow(h *holder) int {
	if f.overdue {
		return 1
	}
	return min(2+h.got/4, f.s.cfg.PerHolder)
}

// overtakingOfProgram narrows what h may overtake: at most so many of room blocks, which are at least so old. All
// peers of a job fetch its program at once, so a slow holder is no sign that another is faster, and blocks that come
// twice slow all down further. A holder that has sent nothing yet gets one block as a trial.
func (f *flight) overtakingOfProgram(h *holder, room int, now time.Time) (blocks int, least time.Duration) {
	switch {
	case !f.want.Object.IsZero():
		return room, 0
	case h.lag > 0:
		return room, 2 * h.lag
	case now.Before(f.trialAt):
		return 0, 0
	}
	return 1, f.lag
}

// awaitsOthers reports whether the uploader has lately said that the missing blocks are on their way to other peers.
func (f *flight) awaitsOthers(now time.Time) bool {
	return now.Sub(f.referredAt) < 2*lastRetry
}

// flagsFor returns the flags of a request for blocks.
func (f *flight) flagsFor(h *holder) (flags askFlags) {
	if f.insists(h) {
		flags |= askInsist
	}
	if f.isUploader(h) {
		flags |= askUpload
	}
	if f.overdue {
		flags |= askOverdue
	}
	return flags
}

// noteProgress calls the callers' Want.Progress.
func (f *flight) noteProgress() {
	if !f.want.Object.IsZero() {
		return
	}
	f.s.mu.Lock()
	defer f.s.mu.Unlock()
	for c := range f.waiters {
		if c.want.Progress != nil {
			c.want.Progress()
		}
	}
}
