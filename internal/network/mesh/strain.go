package mesh

import (
	"math"
	"time"
)

// A large cluster on overloaded machines can keep itself overloaded. Late answers pass for deaths. Each of those costs
// every peer a rumour and its refutation, and the neighbours new handshakes, which time out and are tried again.
//
// So a peer measures how late its own timers are, and calls that its strain. Under strain it is slower to give up a
// peer that it does not need, gossips less often, and dials fewer peers at once. The timeouts of a link that is needed
// never change, because the other end counts on them (msg.DeadAfter).

const (
	// lateUnit is the delay of a timer that makes one unit of strain. A machine that is only busy stays below it.
	lateUnit = 20 * time.Millisecond
	// maxStrain bounds the factor by which anything is slowed.
	maxStrain = 8
	// strainHalves is the time in which strain falls by half. It must outlast the pause that strain itself brings.
	strainHalves = 15 * time.Second
)

// strainMeter turns the delays of a timer into strain. It rises at once and falls slowly.
type strainMeter struct {
	// level is the strain at the time at, before it is rounded down.
	level float64
	at    time.Time
	// lastDelay is that of the tick before.
	lastDelay time.Duration
}

// note takes the delay of a tick, and returns the strain, from 1 to maxStrain. Only two late ticks in a row count: a
// single one is a stall, after which the machine may be well.
func (s *strainMeter) note(now time.Time, delay time.Duration) int {
	left := s.level * math.Exp2(-float64(now.Sub(s.at))/float64(strainHalves))
	lasting := float64(min(delay, s.lastDelay)) / float64(lateUnit)
	s.level, s.at, s.lastDelay = min(max(left, lasting), maxStrain+1), now, delay
	return min(max(int(s.level), 1), maxStrain)
}

// setStrain publishes what was measured. A small cluster has too few peers to overload itself, and ignores it.
func (w *roster) setStrain(measured int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.isLarge() {
		measured = 1
	}
	w.strainNow.Store(int32(measured))
}

// strain is 1 unless this peer is overloaded in a large cluster. It takes no lock.
func (w *roster) strain() int { return max(int(w.strainNow.Load()), 1) }

// needs reports whether work depends on a link, or only this peer may be able to renew it. For a link that has ended,
// it says what held at its end. No mutex is held.
func (w *roster) needs(id string) bool {
	w.mu.Lock()
	o, isLinked := w.others[id], w.linked[id] != nil
	maySpare := o != nil && o.standsOnRings() && w.own.AllowsIdle && !w.m.cfg.Client
	wasSpare := maySpare && o.last.spare
	w.mu.Unlock()
	if !isLinked {
		return !wasSpare
	}
	return !maySpare || w.m.cfg.Handler.Needs(id)
}
