package topic

import (
	"encoding/binary"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"golang.org/x/time/rate"

	"github.com/raygo/raygo/gossip"
)

// Rate limits.
const (
	authorBurst    = 50 // messages of one author
	authorRate     = 2  // a second, beyond the burst
	neighbourBurst = 4000
	neighbourRate  = 1000
	replayWindow   = 64
	maxAuthors     = gossip.MaxPeers
)

// author is one sender's token bucket and replay window.
type author struct {
	limit *rate.Limiter
	at    time.Time // of its latest message that was no replay
	high  uint64    // highest sequence number of its messages
	seen  uint64    // bit i: high-i was seen
}

// fresh reports whether a message with this number was not seen, and notes it.
// Messages overtake each other, so those a little behind are taken too; pubsub
// itself remembers for seconds only.
func (a *author) fresh(number uint64) bool {
	switch {
	case number > a.high:
		ahead := number - a.high
		if ahead >= replayWindow {
			a.seen = 0
		} else {
			a.seen <<= ahead
		}
		a.high, a.seen = number, a.seen|1
		return true
	case a.high-number >= replayWindow:
		return false
	}
	bit := uint64(1) << (a.high - number)
	if a.seen&bit != 0 {
		return false
	}
	a.seen |= bit
	return true
}

// authors rate-limits many senders, each separately.
type authors struct {
	burst     int
	perSecond rate.Limit

	mu   sync.Mutex // guards byID
	byID map[peer.ID]*author
}

func newAuthors(burst int, perSecond rate.Limit) *authors {
	return &authors{burst: burst, perSecond: perSecond, byID: map[peer.ID]*author{}}
}

// outcome is the result of spend.
type outcome int

const (
	fine outcome = iota
	replayed
	tooMany
)

// spend counts a message against p's rate limit and checks for a replay. number is its sequence
// number, or nil.
func (s *authors) spend(now time.Time, p peer.ID, number []byte) outcome {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.byID[p]
	if a == nil {
		if len(s.byID) >= maxAuthors {
			s.forgetOldest()
		}
		a = &author{limit: rate.NewLimiter(s.perSecond, s.burst), at: now}
		s.byID[p] = a
	}
	if len(number) == 8 && !a.fresh(binary.BigEndian.Uint64(number)) {
		return replayed
	}
	a.at = now
	if !a.limit.AllowN(now, 1) {
		return tooMany
	}
	return fine
}

// forgetOldest makes room. The mutex is held.
func (s *authors) forgetOldest() {
	var oldest peer.ID
	var at time.Time
	for p, a := range s.byID {
		if oldest == "" || a.at.Before(at) || a.at.Equal(at) && p < oldest {
			oldest, at = p, a.at
		}
	}
	delete(s.byID, oldest)
}
