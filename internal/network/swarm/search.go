package swarm

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// search is the state of a flight's search for holders.
type search struct {
	busy bool      // a search is running
	at   time.Time // when to ask again
	// every is the pause between searches. It grows from Config.Poll to ten times that while they
	// find nobody new.
	every  time.Duration
	since  time.Time // when the latest search began
	needed time.Time // when a holder was lost last
	asked  time.Time // when the last finished search began
	found  bool      // that search included Find
}

// hurry asks again at once: a holder was lost.
func (q *search) hurry() {
	q.needed = time.Now()
	q.at = q.needed
	q.every = 0
}

// lookForHolders calls the callers' Holders in the background. If the known holders are of no use,
// it also calls the slower Find.
func (f *flight) lookForHolders(now time.Time) {
	q := &f.search
	if q.busy || now.Before(q.at) {
		return
	}
	q.busy, q.since = true, now
	calls := f.s.callsOf(f)
	deep := !q.asked.IsZero() && (!f.promising() || !f.expecting() && now.Sub(f.moved) > stuckFor)
	f.help(func() {
		ev := evSearched{deep: deep}
		for _, w := range calls {
			if w.Holders != nil {
				ev.names = append(ev.names, w.Holders()...)
			}
		}
		for _, w := range calls {
			if deep && w.Find != nil {
				ev.more = append(ev.more, w.Find(f.ctx)...)
			}
		}
		f.post(ev)
	})
}

// evSearched reports a finished search. names came from Holders and more from Find, which was
// called only if deep is set.
type evSearched struct {
	names, more []string
	deep        bool
}

func (e evSearched) apply(f *flight) {
	f.endIfPresent()
	q := &f.search
	q.busy = false
	q.asked = q.since
	q.found = e.deep
	before := len(f.holders)
	for _, name := range slices.Concat(e.names, e.more) {
		f.addHolder(name, true)
	}
	f.dropUnlisted(slices.Concat(e.names, e.more))
	if len(f.holders) > before {
		q.every = 0
	}
	q.every = min(max(q.every*3/2, f.s.cfg.Poll), 10*f.s.cfg.Poll)
	q.at = time.Now().Add(q.every)
	if q.needed.After(q.asked) || !e.deep && !f.promising() {
		q.at = time.Now()
	}
}

// dropUnlisted forgets holders that cannot be reached and are not named any more.
func (f *flight) dropUnlisted(names []string) {
	for _, h := range slices.Clone(f.order) {
		if h.state == holderIdle && h.fails > 0 && !slices.Contains(names, h.name) {
			if len(f.gone) < maxHinted {
				f.gone = append(f.gone, h)
			}
			delete(f.holders, h.name)
			f.order = slices.DeleteFunc(f.order, func(o *holder) bool { return o == h })
		}
	}
}

// trickleFactor times GiveUp is how long a fetch waits for the next progressBytes of a block that is trickling in.
const trickleFactor = 3

// stuckFor is how long a fetch with no outstanding blocks waits before it calls Find.
const stuckFor = time.Second

// expecting reports whether blocks are on their way.
func (f *flight) expecting() bool {
	return slices.ContainsFunc(f.order, func(h *holder) bool { return len(h.asked) > 0 })
}

// promising reports whether some usable holder is connected or has not failed yet.
func (f *flight) promising() bool {
	known := f.manifestKnown()
	for _, h := range f.order {
		if !known && !f.trusted(h) {
			continue
		}
		if h.state == holderUp || (h.state == holderIdle || h.state == holderDialing) && h.fails == 0 {
			return true
		}
	}
	return false
}

// hopeful reports whether anybody may still send something that is needed.
func (f *flight) hopeful() bool {
	known := f.manifestKnown()
	return slices.ContainsFunc(f.order, func(h *holder) bool {
		if f.want.Direct && !known && h.state != holderUp && h.fails >= makerTries {
			return false
		}
		return h.state != holderBanned && h.state != holderLacks && (known || f.trusted(h))
	})
}

// failIfHopeless fails the flight if no holder is left or no block has arrived for too long.
func (f *flight) failIfHopeless(now time.Time) {
	q := &f.search
	if f.over || f.opening && !f.opened {
		return
	}
	if !f.hopeful() && !q.busy && q.found && !q.needed.After(q.asked) {
		kind := ErrLost
		if f.bad > 0 {
			kind = ErrCorrupt
		}
		f.fail(f.goneError(kind))
		return
	}
	quiet := now.Sub(f.moved)
	idle := !f.expecting() && !f.starved && (f.asking == nil || now.Sub(f.askedAt) > f.s.cfg.GiveUp+f.hashTime())
	drips := !f.starved && f.asking == nil && quiet >= trickleFactor*f.s.cfg.GiveUp && !f.isArriving(now)
	if idle && quiet >= f.s.cfg.GiveUp || drips {
		f.fail(f.goneError(ErrUnreachable))
	}
}

// goneError builds the error of a failed flight, with what happened at each holder.
func (f *flight) goneError(kind error) error {
	if len(f.order)+len(f.gone) == 0 {
		return &GoneError{err: fmt.Errorf("%w: no holder is known", kind)}
	}
	var reasons, denied []string
	for _, h := range slices.Concat(f.order, f.gone) {
		var what string
		switch h.state {
		case holderLacks:
			what = "does not have it"
			denied = append(denied, h.name)
		case holderBanned:
			what = "is not asked again: " + h.err.Error()
			denied = append(denied, h.name)
		case holderUp:
			what = fmt.Sprintf("has nothing more (%d blocks came)", h.got)
			if errors.Is(h.err, ErrBusy) {
				what = "is busy"
			}
		default:
			what = "cannot be reached"
			if h.err != nil {
				what += ": " + h.err.Error()
			}
		}
		reasons = append(reasons, h.name+" "+what)
	}
	slices.Sort(reasons)
	if len(reasons) > 8 {
		reasons = append(reasons[:8], fmt.Sprintf("and %d more", len(reasons)-8))
	}
	of := ""
	if f.blocks.n > 0 {
		of = fmt.Sprintf("%d of %d blocks missing, ", f.blocks.left, f.blocks.n)
	}
	if !f.manifestKnown() && !f.want.CID.Defined() && f.want.Maker != "" {
		of += "its CID is not known and only its maker " + f.want.Maker + " is believed, "
	}
	return &GoneError{Denied: denied, err: fmt.Errorf("%w (%s%s)", kind, of, strings.Join(reasons, "; "))}
}
