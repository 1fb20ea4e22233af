package rank

import "time"

// What a user holds elsewhere is known only some seconds late. If the user with the smallest share simply took each
// free slot, all peers would give theirs at once, and a user with long tasks would keep far more than its share.
//
// So a user may hold more of a machine than a moment ago only up to a limit, while a user with a larger share wants
// the room too. At first the limit adds half the gap between their shares, as a part of this machine. If all machines
// do that, the gap closes. Machines round this to whole slots differently, by their position. Beyond the limit:
//
//   - If the other user's tasks are short, it keeps the slot, which will soon be free again. The limit then rises by
//     half the gap in each newsEvery.
//   - Otherwise the slot stays free for a pause, after which the figures are fresh and the ranking alone decides.
const (
	// newsEvery is well above the time that gossip takes between newsReach peers. More peers take longer.
	newsEvery = 5 * time.Second
	newsReach = 32

	// pause is how long a slot stays free, and moment how long the ranking alone decides after that. A
	// slot that has been free for longer than a moment is no longer anybody's.
	pause  = 3 * time.Second
	moment = time.Second

	// shortRun is the longest time for which a short task holds its slot.
	shortRun = 10 * time.Second
)

// growth is how far a user may go at this machine.
type growth struct {
	// recent is the most that the user has held within a moment. It was last that much at recentAt.
	recent   int64
	recentAt time.Time

	// limit bounds what the user holds. It has risen up to the time risenTo, and was last needed at askedAt.
	limit            float64
	risenTo, askedAt time.Time

	// deferredAt is when the limit last kept a slot from the user. ranShortAt is when a short task of the
	// user last gave its slot back.
	deferredAt, ranShortAt time.Time
}

// noteHeld comes before anything is given back in a step.
func (u *user) noteHeld(now time.Time) {
	if held := u.held.dominant(); held >= u.recent || now.Sub(u.recentAt) > moment {
		u.recent, u.recentAt = held, now
	}
}

// NoteRun says that a task of the job has held its slot for d.
func (q *Queue) NoteRun(s *Share, d time.Duration) {
	switch {
	case s.user == nil:
	case d <= shortRun:
		s.user.ranShortAt = q.step.Now
	default:
		s.user.ranShortAt = time.Time{}
	}
}

// IsDeferred reports whether Defers has kept a slot from the job's user in this step.
func (q *Queue) IsDeferred(s *Share) bool {
	return s.user != nil && s.user.deferredAt.Equal(q.step.Now)
}

// Defers reports whether a task that fits, and may run for long, must leave its slot alone for now. It would
// take a portion of the machine, of the resources in uses.
func (q *Queue) Defers(s *Share, takes *Portion, uses uint64) bool {
	u, now := s.user, q.step.Now
	if !q.IsShared() || u == nil || len(q.cluster.holdings) == 0 {
		return false
	}
	if uses&q.pausedUses != 0 && now.Before(q.pausedUntil.Add(moment)) {
		return now.Before(q.pausedUntil)
	}
	after := u.held
	after.add(takes, 1)
	if after.dominant() <= u.recent {
		return false
	}
	rival := q.largestRival(u, uses)
	if rival == nil || float64(after.dominant()) <= q.raiseLimit(u, rival, takes.dominant()) {
		return false
	}
	u.deferredAt = now
	if rival.ranShortAt.Add(moment).After(now) {
		q.wakeAt(rival.ranShortAt.Add(moment)) // in case that the rival leaves the slot alone
	} else {
		q.pausedUntil, q.pausedUses = now.Add(pause), uses
		q.wakeAt(q.pausedUntil)
	}
	return true
}

// wakeAt has a step happen at a time, unless one is due before.
func (q *Queue) wakeAt(at time.Time) {
	if now := q.step.Now; !q.alarm.After(now) || at.Before(q.alarm) {
		q.alarm = at
		q.step.After(at.Sub(now), func() {
			if q.pausedUntil.After(q.step.Now) {
				q.wakeAt(q.pausedUntil)
			}
		})
	}
}

// largestRival is the user with the largest share among those who want some of the resources and rank behind u.
func (q *Queue) largestRival(u *user, uses uint64) (rival *user) {
	for _, e := range q.active {
		v := e.Share.user
		if v != nil && e.need.Uses&uses != 0 && u.compare(v) < 0 && (rival == nil || rival.compare(v) < 0) {
			rival = v
		}
	}
	return rival
}

// raiseLimit brings a user's limit up to date, and returns it. slot is the size of the task that asks.
func (q *Queue) raiseLimit(u, rival *user, slot int64) float64 {
	now, machines := q.step.Now, len(q.cluster.sizes)+1
	every := newsEvery * time.Duration(1+machines/newsReach)
	// The free slot counts as the rival's.
	halfGap := (float64(max(rival.share()-u.share(), 0)) + float64(slot)/float64(machines)) / 2
	switch {
	case now.Sub(u.askedAt) > shortRun+every:
		u.limit, u.risenTo = float64(u.recent)+halfGap+q.cluster.position*float64(slot), now.Add(every)
	case now.After(u.risenTo):
		u.limit = max(u.limit, float64(u.recent)) + halfGap*float64(now.Sub(u.risenTo))/float64(every)
		u.risenTo = now
	}
	u.askedAt = now
	return u.limit
}
