package swarm

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/backoff"
)

// holderState is the state of a holder within one flight.
type holderState uint8

const (
	holderIdle    holderState = iota // no stream; to be dialled at retry
	holderDialing                    // being dialled
	holderUp                         // may be asked
	holderLacks                      // said that it does not have it
	holderBanned                     // sent a bad block or manifest
)

// Times between tries.
const (
	firstRetry   = 100 * time.Millisecond
	lastRetry    = 5 * time.Second
	manifestTime = time.Second            // until another holder is asked for the manifest
	declinedTime = 150 * time.Millisecond // until a block that went elsewhere is asked for again
	missingTime  = 500 * time.Millisecond // until a block that the holder lacked is asked for again
)

// holder is a peer that has the object or parts of it.
type holder struct {
	name    string
	listed  bool // named by Holders or Find, not just by another peer
	far     bool // at another site
	state   holderState
	session *session
	// spare says that the holder is dialled only if the uploader is lost. It ends when the holder is listed, or when
	// another refers to it.
	spare bool
	// open has the requests that the session has open. Its mutex guards them.
	open []*request
	// all says that the holder is taken to have every block. Otherwise have lists those that it has
	// reported.
	all  bool
	have bits
	// told says that the holder was sent a Have request, which asks which blocks it has.
	told bool
	// asked has the blocks that were requested from the holder and have not arrived.
	asked    map[int]*asked
	declined map[int]time.Time // refused blocks, and when to ask again
	// avoid names an unusable peer to which the holder has referred us. If it is set, requests
	// insist that the holder send the blocks itself.
	avoid string
	// retry is the time before which the holder is neither dialled nor asked.
	retry time.Time
	// fails counts the failures since the holder's last good block. It sets the pause until retry.
	fails int
	got   int   // new blocks received from it
	err   error // its last error
	// lag is how long its last block took from the request, or 0 if it has sent none.
	lag time.Duration
}

// asked is a requested block that has not arrived.
type asked struct {
	req  *request
	at   time.Time
	size int64
}

func (h *holder) has(i int) bool { return h.all || h.have.has(i) }

// addHolder finds or adds a holder. It returns nil for this peer itself, or if too many are known.
func (f *flight) addHolder(name string, listed bool) *holder {
	if name == "" || name == f.s.cfg.Self {
		return nil
	}
	h := f.holders[name]
	if h == nil {
		if len(f.holders) >= maxKnown || !listed && len(f.holders) >= maxHinted {
			return nil
		}
		h = &holder{
			name: name, all: listed || name == f.want.Maker, asked: map[int]*asked{}, declined: map[int]time.Time{},
			far: f.s.isFar(name),
		}
		f.holders[name] = h
		at := rand.IntN(len(f.order) + 1)
		f.order = slices.Insert(f.order, at, h)
	}
	h.listed = h.listed || listed
	h.spare = false
	return h
}

// addHint adds a peer that wants the same object, and so will have blocks of it.
func (f *flight) addHint(name string) {
	if f.holders[name] != nil {
		return
	}
	h := f.addHolder(name, false)
	if h == nil {
		return
	}
	f.hints++
	h.spare = f.want.Object.IsZero() && f.hints > uploadHints
}

// dial connects to idle holders, up to maxHolders.
func (f *flight) dial(now time.Time) {
	active := 0
	for _, h := range f.order {
		if h.state == holderDialing || h.state == holderUp {
			active++
		}
	}
	for _, h := range f.order {
		if active >= maxHolders {
			return
		}
		if h.state != holderIdle || now.Before(h.retry) || !f.uses(h) {
			continue
		}
		active++
		h.state = holderDialing
		if c := f.s.sessionTo(h.name); c != nil {
			evDialed{h: h, c: c}.apply(f)
			continue
		}
		f.help(func() {
			c, err := f.s.connect(f.ctx, h.name)
			f.post(evDialed{h, c, err})
		})
	}
}

// evDialed reports the end of a dial: a session, or an error.
type evDialed struct {
	h   *holder
	c   *session
	err error
}

func (e evDialed) apply(f *flight) {
	if e.h.state != holderDialing {
		return
	}
	if e.err == nil {
		e.err = e.c.join(f, e.h)
	}
	if e.err != nil {
		f.lose(e.h, e.err)
		return
	}
	e.h.state, e.h.session = holderUp, e.c
}

// evDown reports the end of a session. It follows all other events of that session.
type evDown struct {
	h   *holder
	c   *session
	err error
}

func (e evDown) apply(f *flight) {
	if e.h.session == e.c && e.h.state == holderUp {
		f.lose(e.h, e.err)
	}
}

// lose cancels a failed holder's requests and schedules a new dial.
func (f *flight) lose(h *holder, err error) {
	f.letGo(h)
	h.state, h.err = holderIdle, err
	h.told = false
	if !h.listed && h.name != f.want.Maker {
		h.have = nil // it will report its blocks again
	}
	h.retry = time.Now().Add(retryPause(h.fails))
	if errors.Is(err, errIdle) {
		h.retry = time.Time{}
	}
	h.fails++
	if h.fails == 1 {
		f.search.hurry()
	}
}

// later backs off before the holder is asked again.
func (h *holder) later(err error) {
	h.retry = time.Now().Add(retryPause(h.fails))
	h.fails++
	h.err = err
}

// retryPause doubles, with jitter.
func retryPause(fails int) time.Duration {
	d := backoff.After(fails, firstRetry, lastRetry)
	return d/2 + rand.N(d/2+1)
}

// letGo cancels all requests to a holder.
func (f *flight) letGo(h *holder) {
	if f.asking == h {
		f.asking = nil
	}
	c := h.session
	h.session = nil
	if c != nil {
		c.leave(f, h)
	}
	for i := range h.asked {
		f.answered(h, i)
	}
}

// answered stops waiting for block i from h and returns its bytes to the budget.
func (f *flight) answered(h *holder, i int) {
	a := h.asked[i]
	if a == nil {
		return
	}
	delete(h.asked, i)
	f.blocks.release(i)
	f.s.budget.give(a.size, time.Now())
}

// reject marks a holder that is of no use for this object.
func (f *flight) reject(h *holder, state holderState, err error) {
	f.letGo(h)
	h.state, h.err = state, err
	f.search.hurry()
}

// ban stops using a holder that sent bad data.
func (f *flight) ban(h *holder, err error) {
	if h.state == holderBanned {
		return
	}
	f.reject(h, holderBanned, err)
	f.bad++
	f.s.banned(h.name)
	f.s.cfg.Logger.Warn("a holder sent something wrong", "peer", h.name, "object", f.key, "err", err)
}

// evBlock reports a received block. err is set if it could not be verified or written.
type evBlock struct {
	h     *holder
	i, n  int
	fresh bool
	err   error
}

func (e evBlock) apply(f *flight) {
	if a := e.h.asked[e.i]; a != nil {
		e.h.lag = max(time.Since(a.at), 1)
		f.lag = e.h.lag
	}
	f.answered(e.h, e.i)
	var own *sinkError
	switch {
	case errors.As(e.err, &own):
		f.fail(fmt.Errorf("write: %w", own.error))
	case errors.Is(e.err, errRemade):
		f.remade()
	case errors.Is(e.err, errBad):
		f.ban(e.h, e.err)
	case e.err == nil:
		e.h.fails = 0
		f.overdue = f.overdue && f.isUploader(e.h)
		if e.fresh {
			e.h.got++
		}
		f.took(e.i)
	}
}

// evManifest reports a received manifest. err is set if it was rejected.
type evManifest struct {
	h   *holder
	err error
}

func (e evManifest) apply(f *flight) {
	if f.asking == e.h {
		f.asking = nil
	}
	switch {
	case errors.Is(e.err, errRemade):
		f.remade()
	case e.err != nil:
		f.ban(e.h, e.err)
	default:
		f.moved = time.Now()
	}
}

// remade fails a direct fetch whose maker no longer has the bytes that it began with.
func (f *flight) remade() {
	f.fail(&GoneError{err: fmt.Errorf("%w (%s: %w)", ErrLost, f.want.Maker, errRemade)})
}

// evHas is news of what a holder has.
type evHas struct {
	h   *holder
	has has
}

func (e evHas) apply(f *flight) {
	h := e.h
	if h.state != holderUp {
		return
	}
	if !e.has.all && f.part.believes(h.name) { // it is fetching the object itself
		f.remade()
		return
	}
	if len(e.has.peers) >= crowd {
		f.spread()
	}
	if e.has.all {
		h.all = true
	} else {
		if h.all || h.have == nil {
			h.all, h.have = false, newBits(f.blocks.n)
		}
		for i := range h.declined { // blocks that it lacked and has now
			if k := i - int(e.has.from); k >= 0 && bits(e.has.bits).has(k) && !h.have.has(i) {
				delete(h.declined, i)
			}
		}
		h.have.or(int(e.has.from), e.has.bits)
	}
	for _, i := range rand.Perm(len(e.has.peers)) { // or all peers would follow the same hints
		f.addHint(e.has.peers[i])
	}
}

// evMeet tells of a peer that asks for the same object here: it will have blocks.
type evMeet struct{ peer string }

func (e evMeet) apply(f *flight) {
	f.addHint(e.peer)
	f.spread()
}

// evRefused reports that a holder refused a request, or some blocks of it.
type evRefused struct {
	h *holder
	// asked is the type of the request, and why that of the refusal.
	asked  frameType
	why    frameType
	blocks []int
	// peer is whom to ask instead, or empty.
	peer string
}

func (e evRefused) apply(f *flight) {
	h, now := e.h, time.Now()
	for _, i := range e.blocks {
		f.answered(h, i)
	}
	if e.asked == typeGetManifest && f.asking == h {
		f.asking = nil
	}
	if h.state != holderUp {
		return
	}
	if e.peer != "" {
		f.referred(h, e.peer, now)
	}
	switch e.why {
	case typeNotFound:
		f.reject(h, holderLacks, ErrLost)
	case typeBusy:
		h.later(ErrBusy)
		if e.asked == typeHave {
			h.told = false
		}
	case typeMissing:
		if f.part.believes(h.name) {
			f.remade()
		}
		for _, i := range e.blocks {
			h.declined[i] = now.Add(missingTime)
		}
	case typeElsewhere:
		for _, i := range e.blocks {
			h.declined[i] = now.Add(declinedTime + rand.N(declinedTime))
		}
		f.blocks.cursor = rand.IntN(f.blocks.n)
	}
}

// referred follows a holder's advice to ask another peer, unless that one has proved useless.
func (f *flight) referred(by *holder, peer string, now time.Time) {
	other := f.addHolder(peer, false)
	useless := other == nil || other.state == holderBanned || other.fails > 1 || f.shuns(other)
	if f.isUploader(by) { // unlike other holders, it does not give in after a while
		wasDropped := slices.ContainsFunc(f.gone, func(h *holder) bool { return h.name == peer })
		useless = useless || wasDropped || other.state == holderLacks
		f.overdue = f.overdue || len(by.asked) == 0 && now.Sub(f.moved) > stuckFor
		f.referredAt = now
	}
	if useless {
		by.avoid = peer
	}
}
