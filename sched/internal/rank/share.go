package rank

import (
	"cmp"
	"slices"
	"time"
)

// Portion is a part of this machine: millionths of its CPUs, its memory, its custom resources and its GPUs.
type Portion [kinds]int64

// dominant is the part of the resource of which most is held.
func (p *Portion) dominant() int64 { return max(p[0], p[1], p[2], p[3]) }

func (p *Portion) add(other *Portion, sign int64) {
	for i := range p {
		p[i] += sign * other[i]
	}
}

// usageWindow is about how long a user's past share counts. It is longer than most tasks, so that a user with
// short tasks is owed a slot for as long as another's task has had it.
const usageWindow = 12 * time.Hour

// user is one person's part of the cluster. It exists while that person has a job here.
type user struct {
	// key stands for name in msg.Holdings.
	name string
	key  uint32
	jobs int

	// held is the user's part of this machine, and elsewhere its part of the cluster at the other machines.
	held, elsewhere Portion
	cluster         *cluster

	// usage is a moving average of the user's share over the time in which it had company here. It decides
	// between users who hold the same, so that long tasks gain nothing over short ones.
	usage float64

	growth
}

// Hold adds to what a job holds, or with a sign of -1 takes away from it.
func (s *Share) Hold(p *Portion, sign int64) {
	s.held.add(p, sign)
	if s.user != nil {
		s.user.held.add(p, sign)
	}
}

// SetUser says whose job a share is. All shares of a queue must have a user, or none.
func (q *Queue) SetUser(s *Share, name string) {
	q.Forget(s)
	i := slices.IndexFunc(q.users, func(u *user) bool { return u.name == name })
	if i < 0 {
		i, q.users = len(q.users), append(q.users, &user{name: name, key: keyOfUser(name), cluster: &q.cluster})
		q.cluster.isStale = true
	}
	s.user, q.sorted = q.users[i], false
	s.user.jobs++
	s.user.held.add(&s.held, 1)
	if name != "" { // Each job begins without a name.
		q.sumUp()
	}
}

// SetPriority ranks a job among those of its user. The higher goes first.
func (q *Queue) SetPriority(s *Share, priority int) { s.priority, q.sorted = priority, false }

// Forget takes a job that has gone away from its user.
func (q *Queue) Forget(s *Share) {
	u := s.user
	if u == nil {
		return
	}
	s.user = nil
	u.held.add(&s.held, -1)
	u.jobs--
	if u.jobs == 0 {
		q.users = slices.DeleteFunc(q.users, func(other *user) bool { return other == u })
	}
}

// Account charges users for what they have held since the last call. It comes at the start of each step.
func (q *Queue) Account() {
	if q.IsShared() {
		q.sumUp()
		weight := min(1, float64(q.step.Now.Sub(q.accounted))/float64(usageWindow))
		for _, u := range q.users {
			u.usage += weight * (float64(u.share()) - u.usage)
			u.noteHeld(q.step.Now)
		}
	}
	q.accounted = q.step.Now
}

// compareUsers is negative if a's user goes first, and 0 only if both have the same.
func compareUsers(a, b *Share) int {
	if a.user == nil || b.user == nil {
		return 0
	}
	return a.user.compare(b.user)
}

func (u *user) compare(v *user) int {
	if lead := u.share() - v.share(); max(lead, -lead) > u.cluster.blur() {
		return cmp.Compare(lead, 0)
	}
	return cmp.Or(cmp.Compare(u.usage, v.usage), cmp.Compare(u.name, v.name))
}

// GoesBefore reports whether a job is owed the next slot rather than another one.
func (s *Share) GoesBefore(other *Share) bool {
	return cmp.Or(
		compareUsers(s, other),
		cmp.Compare(other.priority, s.priority),
		cmp.Compare(s.held.dominant(), other.held.dominant()),
	) < 0
}

// UserGoesFirst reports whether all other entries that want some of the resources in uses are of users who
// rank behind that of e.
func (q *Queue) UserGoesFirst(e *Entry, uses uint64) bool {
	return !slices.ContainsFunc(q.active, func(other *Entry) bool {
		return other != e && other.need.Uses&uses != 0 && compareUsers(e.Share, other.Share) >= 0
	})
}
