package registry

import (
	"slices"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// leader serves requests for one leadership. It changes the state at once, and answers when that is committed.
type leader struct {
	*voter

	// leadership is the number by which peers tell this time as the leader from others.
	leadership uint64

	// open has each peer's requests that have no answer yet, by their IDs.
	open map[string]map[uint64]*waiter

	// reported has the peers that have reported all their names to this leader. awaited has the others that were
	// told of it, this one included. A peer that was not told has no names, or is about to wake its link.
	reported, awaited map[string]bool

	// early has the requests that wait for those reports.
	early []*waiter

	// checks has the names whose use is being checked.
	checks map[msg.Key]*check

	// sweepAt is the number of names at which all are checked again.
	sweepAt int
}

// waiter is something that the leader has yet to serve for the peer from. It has either a request, or in
// reported a name that the peer says is in use.
type waiter struct {
	from string
	*msg.RegistryRequest
	reported *msg.ReportedName

	// told is the reason for its wait that the asker was last told, so that it is not sent twice.
	told string
}

// lead begins and ends this peer's leaderships.
func (d *Registry) lead() {
	v := d.voter
	if v != nil && v.log.Term() != 0 && !d.isBeginning() {
		d.nameVoters()
	}
	if v == nil || !v.log.CanCommit() || v.log.Term() < d.charter.Term || d.isBeginning() || len(d.rivals()) > 0 {
		d.resign()
		return
	}
	if d.leader == nil {
		d.leader = &leader{
			voter: v, leadership: d.nextNumber(), open: map[string]map[uint64]*waiter{}, reported: map[string]bool{},
			awaited: map[string]bool{d.self: true}, checks: map[msg.Key]*check{},
		}
		d.announce()
		d.leader.checkAll() // Peers may have gone while there was no leader.
	}
	d.leader.serveEarly()
}

// nameVoters keeps the charter up to date.
func (d *Registry) nameVoters() {
	voters := d.voter.voters()
	term := d.voter.log.Term()
	if term > d.charter.Term || (term == d.charter.Term && !slices.Equal(voters, d.charter.Voters)) {
		d.learn(msg.Charter{Founding: d.charter.Founding, Term: term, Change: d.charter.Change + 1, Voters: voters})
	}
}

// resign stops serving requests, and tells the other peers.
func (d *Registry) resign() {
	if d.leader != nil {
		d.leader, d.dirty = nil, true
		d.announce()
	}
}

func (l *leader) receive(from string, m *msg.Registry) {
	switch {
	case m.Request != nil:
		l.accept(&waiter{from: from, RegistryRequest: m.Request})
	case m.Checked != nil:
		l.checked(from, m.Checked)
	case m.Report != nil:
		l.takeReport(from, m.Report)
	default:
		delete(l.open[from], m.Cancel)
	}
}

// lose forgets what a peer has asked and reported on a link that has ended.
func (l *leader) lose(peer string) {
	delete(l.open, peer)
	delete(l.reported, peer)
	delete(l.awaited, peer)
	l.checkNamesAt(peer)
}

// accept enters a request among the open ones of its peer, and serves it unless it is invalid or
// one too many.
func (l *leader) accept(w *waiter) {
	if l.open[w.from] == nil {
		l.open[w.from] = map[uint64]*waiter{}
	}
	l.open[w.from][w.ID] = w
	failure := validate(w.RegistryRequest)
	if len(l.open[w.from]) > maxRequests {
		failure = model.Fail(model.CodeQueueFull,
			"%d requests of peer %s wait for the name registry, which is the limit",
			maxRequests, w.from)
	}
	if failure != nil {
		l.answer(w, &msg.RegistryAnswer{Failure: failure})
		return
	}
	l.serve(w)
}

// isAbandoned reports whether nobody waits for the answer to a request any more.
func (l *leader) isAbandoned(w *waiter) bool { return w.reported == nil && l.open[w.from][w.ID] != w }

// serve answers a request if it can, and otherwise has it wait.
func (l *leader) serve(w *waiter) {
	switch {
	case l.isAbandoned(w):
	case w.reported != nil:
		l.register(w)
	case w.Key.Kind == msg.ValueKey:
		l.answer(w, l.serveValue(w))
	default:
		l.serveName(w)
	}
}

// postpone keeps a request in early, and tells its sender why.
func (l *leader) postpone(w *waiter, why string) {
	l.early = append(l.early, w)
	l.explain(w, why)
}

// serveEarly ratifies the registry once all peers in reach have reported, and tries the postponed requests again.
func (l *leader) serveEarly() {
	if !l.state.ratified && len(l.awaited) == 0 {
		l.change(entries{}.number(ratifyEntry))
	}
	early := l.early
	l.early = nil
	for _, w := range early {
		l.serve(w)
	}
}

// nextFence returns the number of the next change. Each term has a range of its own, above what the founding has
// inherited. So a copy with a higher number lacks no committed change of one with a lower number.
func (l *leader) nextFence() uint64 {
	first := l.log.Term() << 32
	if earlier := l.state.founding.Inherits; len(earlier) > 0 {
		first += earlier[0].Number
	}
	return max(first, l.state.fence+1)
}

// change applies entries to the state, and adds them to the log.
func (l *leader) change(b entries) {
	if err := l.state.apply(b); err != nil {
		panic(err) // This package has just encoded them.
	}
	l.log.Batch, l.d.dirty = append(l.log.Batch, b...), true
}

// sendCommitted sends a message once all changes so far are committed. That also proves that there was no
// newer leader.
func (l *leader) sendCommitted(to string, m *msg.Registry) {
	l.d.dirty = true
	l.log.Hold(func() {
		if l.d.leader == l {
			l.d.send(to, m)
		}
	})
}

// answer closes a request, and sends its answer once all changes so far are committed.
func (l *leader) answer(w *waiter, a *msg.RegistryAnswer) {
	a.ID = w.ID
	delete(l.open[w.from], w.ID)
	l.sendCommitted(w.from, &msg.Registry{Answer: a})
}

// explain tells the sender of a request why it waits, unless that is what it was told last.
func (l *leader) explain(w *waiter, why string) {
	if w.reported == nil && w.told != why {
		w.told = why
		l.d.send(w.from, &msg.Registry{Answer: &msg.RegistryAnswer{ID: w.ID, Waits: why}})
	}
}

// validate says what is wrong with a request, or is nil.
func validate(r *msg.RegistryRequest) *model.Failure {
	isAboutValues := r.Op >= msg.GetValue
	switch {
	case r.Op < msg.FindName || r.Op > msg.ListKeys || isAboutValues != (r.Key.Kind == msg.ValueKey):
		return model.Fail(model.CodeRefused,
			"the name registry has no operation %d for keys of kind %d", r.Op, r.Key.Kind)
	case !fits(r.Key):
		return model.Fail(model.CodeRefused, "a key and a namespace may have %d bytes each, and these have %d and %d",
			maxKey, len(r.Key.Name), len(r.Key.Namespace))
	case len(r.Value) > msg.MaxRegistryValue:
		return model.Fail(model.CodeRefused, "the value of key %q has %d bytes, and the limit is %d MiB: keep larger "+
			"data in an object or a file", r.Key.Name, len(r.Value), msg.MaxRegistryValue>>20)
	}
	return nil
}

// fits reports whether no part of a key is longer than maxKey.
func fits(k msg.Key) bool { return max(len(k.User), len(k.Namespace), len(k.Name)) <= maxKey }
