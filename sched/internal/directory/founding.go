package directory

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/sched/internal/presence"
	"github.com/raygo/raygo/sched/msg"
)

const (
	// firstPollPause is the first pause between two polls. It doubles up to longPollPause.
	firstPollPause = 20 * time.Millisecond
	longPollPause  = time.Second

	// pausePerPeer lengthens that pause for each peer beyond msg.ManyPeers that was asked.
	pausePerPeer = 10 * time.Millisecond

	// sameFailure is how much later than the voters a peer may fall silent by the same cause.
	sameFailure = 15 * time.Second

	// electionTime is how long voters that look able to elect a leader are left to do so.
	electionTime = 10 * time.Second

	// maxInherits bounds the earlier foundings that a charter names. A copy of a still older one hands
	// over all its values.
	maxInherits = 16

	recoverAdvice = "if the missing peers are gone for good, run 'raygo recover names'"
	votersElect   = "the directory's voters are electing a leader"
)

// founder is the part of a peer that agrees with the others on founding.
type founder struct {
	// known has the other peers that could found a directory, or could have. Majorities are counted
	// among them. It has at most presence.MaxRows.
	known map[string]knownPeer

	incarnation uint64

	// mustMeet says that this peer was told of others and has met none. It agrees to no founding
	// meanwhile.
	mustMeet bool

	// promised is the peer whose poll this one has agreed to, which may be itself, or "". It agrees
	// to no other until that poll ends or that peer is gone.
	promised string

	// generation is the highest that a peer may have founded which went while it had this one's
	// promise: see msg.PollAnswer.
	generation uint64

	// poll is this peer's own open poll, or nil.
	poll *poll

	// wanted says that another peer has asked this one to poll.
	wanted bool

	// pollAt is the earliest time for the next poll. pause is the mean wait before it, which
	// doubles with each poll that founds nothing.
	pollAt time.Time
	pause  time.Duration

	// electing is since when every poll has found enough voters to elect a leader, or zero: see
	// electionTime.
	electing time.Time

	// obstacle says why the last poll has founded nothing, for the programs that wait.
	obstacle string
}

// knownPeer is what counts of a peer when majorities are taken.
type knownPeer struct {
	// incarnation is the run of the peer that was last met. It is 0 for one that is only remembered
	// from an earlier run.
	incarnation uint64

	transient bool
}

// poll is this peer's question to all linked peers whether it may found the directory.
type poll struct {
	number uint64

	// answers has each peer that was asked. The value is nil until it has answered.
	answers map[string]*msg.PollAnswer

	// open counts the peers that have not answered. hasAskedAll says that no peer is left to ask.
	open        int
	hasAskedAll bool

	// won says that the poll has succeeded, and the new log is on its way to disk.
	won bool
}

// forget drops a peer's answer, so that it is asked again if it is in reach.
func (p *poll) forget(peer string) {
	if answer, asked := p.answers[peer]; asked && answer == nil {
		p.open--
	}
	delete(p.answers, peer)
	p.hasAskedAll = false
}

// remember enters the peers that earlier runs have met among the known ones.
func (d *Directory) remember(e *msg.DirectoryStart) {
	d.incarnation, d.mustMeet = e.Incarnation, e.MeetWait != 0
	for _, peer := range e.Remembered {
		d.known[peer] = knownPeer{}
		d.presence.Watch(peer)
	}
	if e.MeetWait > 0 {
		d.step.After(e.MeetWait, func() { d.mustMeet = false })
	}
}

// meet enters a peer that has a link among the known ones, unless it is a client.
func (d *Directory) meet(e *msg.PeerUp) {
	delete(d.known, e.Peer)
	if e.Totals == nil {
		return
	}
	d.mustMeet = false
	if len(d.known) < presence.MaxRows {
		d.known[e.Peer] = knownPeer{e.Incarnation, e.Transient}
	}
}

// lose handles a peer without a link. Once it is gone, a promise to it ends and it stops counting toward
// majorities. If its silence is the only proof, it stops counting only where the peers in reach are a
// majority.
func (d *Directory) lose(peer string) {
	if d.poll != nil {
		d.poll.forget(peer)
	}
	p := d.presence.Get(peer)
	if !p.Gone() {
		return
	}
	if d.promised == peer {
		d.promised, d.generation = "", max(d.generation, d.charter.Founding.Generation)+1
	}
	if p.Testimony() > msg.ProofGrace || d.isMajority(d.known, d.isAlive) {
		delete(d.known, peer)
	}
}

func (d *Directory) isAlive(peer string) bool { return d.presence.Get(peer).Alive() }

// isMajority reports whether this peer and those that are with it are most of the known ones. Transient peers
// count only where there are no others. Of two halves, the majority has the peer that has run longest.
func (d *Directory) isMajority(known map[string]knownPeer, isWith func(peer string) bool) bool {
	all := maps.Clone(known)
	all[d.self] = knownPeer{d.incarnation, d.transient}
	peers := slices.SortedFunc(maps.Keys(all), func(a, b string) int {
		return cmp.Or(cmp.Compare(all[a].incarnation, all[b].incarnation), cmp.Compare(a, b))
	})
	staying := slices.DeleteFunc(slices.Clone(peers), func(p string) bool { return all[p].transient })
	if len(staying) > 0 {
		peers = staying
	}
	with := slices.DeleteFunc(slices.Clone(peers), func(p string) bool { return p != d.self && !isWith(p) })
	return 2*len(with) > len(peers) || 2*len(with) == len(peers) && with[0] == peers[0]
}

// counted returns the known peers on whose behalf this one objects. It leaves out those that are only remembered, if
// many that can object for themselves have run for a grace period longer, and so know better who is gone. In a large
// cluster some peer has nearly always just restarted, and would otherwise hold up every founding.
func (d *Directory) counted() map[string]knownPeer {
	longer, elders := uint64(msg.GiveUpAfter(d.step.Grace)), 0 // An incarnation is about the time of a start.
	for _, peer := range slices.Sorted(maps.Keys(d.known)) {
		if k := d.known[peer]; k.incarnation != 0 && k.incarnation+longer < d.incarnation && d.reaches(peer) {
			elders++
		}
	}
	if elders < msg.ManyPeers {
		return d.known
	}
	met := maps.Clone(d.known)
	maps.DeleteFunc(met, func(_ string, k knownPeer) bool { return k.incarnation == 0 })
	return met
}

// missing lists the peers out of reach that the directory may be waiting for.
func (d *Directory) missing() []string {
	peers := union(slices.Sorted(maps.Keys(d.known)), d.keepers())
	return slices.DeleteFunc(peers, func(p string) bool {
		return p == d.self || d.isAlive(p) || !d.presence.Get(p).MayReturn()
	})
}

// recover gives up all missing peers, because an operator says that they are gone for good.
func (d *Directory) recover() {
	d.mustMeet, d.pollAt = false, time.Time{}
	for _, peer := range d.missing() {
		d.presence.Dead(&msg.PeerDead{Peer: peer, Reason: "a person has given it up", Word: msg.ProofPerson})
	}
}

// keepers are the peers that may have a copy of the log, as far as this one knows.
func (d *Directory) keepers() []string {
	if d.voter == nil {
		return d.charter.Voters
	}
	return union(d.charter.Voters, d.voter.members())
}

// objection says why this peer agrees to no founding now, or is empty.
func (d *Directory) objection() string {
	leader, counted := d.leaderInReach().peer, d.counted()
	switch {
	case leader != "":
		return fmt.Sprintf("the directory's leader, peer %s, is out of reach", leader)
	case d.mustMeet:
		return fmt.Sprintf("peer %s has not met its cluster yet; %s there", d.self, recoverAdvice)
	case !d.isMajority(counted, d.isAlive):
		return fmt.Sprintf("peer %s reaches too few of the cluster: it misses %s; %s there",
			d.self, some(d.missing()), recoverAdvice)
	}
	// A peer that was met would have asked for a directory if it had names. So only one that was never met, or
	// one that an earlier directory has served, can have names that the new one would lack.
	until := d.awaitsSilentUntil()
	for _, peer := range slices.Sorted(maps.Keys(counted)) {
		mayHaveNames := d.known[peer].incarnation == 0 || d.isFounded() && !d.known[peer].transient
		if !mayHaveNames {
			continue
		}
		if p := d.presence.Watch(peer); p.WaitedFor() && !p.Since.After(until) {
			return fmt.Sprintf("peer %s is silent, and is waited for until the grace period ends", peer)
		}
	}
	return ""
}

// awaitsSilentUntil returns the latest time at which a peer may have fallen silent to hold up a founding. In a large
// cluster some peer is nearly always silent. There only those count that went with the voters, or before, provided that
// a voter is left whose copy has the names of the others. None counts if the voters went before this peer came.
func (d *Directory) awaitsSilentUntil() time.Time {
	var until time.Time
	for _, peer := range d.charter.Voters {
		if since := d.presence.Get(peer).Since; !d.reaches(peer) && since.After(until) {
			until = since
		}
	}
	reached := len(d.charter.Voters) - len(slices.DeleteFunc(slices.Clone(d.charter.Voters), d.reaches))
	if len(d.known) < msg.ManyPeers || reached == 0 || reached == len(d.charter.Voters) {
		return d.step.Now
	}
	return until.Add(sameFailure)
}

// answerPoll answers a peer that wants to found the directory. It promises its help unless it
// objects, or has promised another peer. It adds how far its own copy goes, and which keepers of
// the log it knows to have ended.
func (d *Directory) answerPoll(from string, number uint64) {
	d.wake(d.leaderInReach().peer) // It may have resigned while its link rested.
	a := &msg.PollAnswer{Poll: number, Charter: d.charter, Objection: d.objection(), Generation: d.generation}
	switch {
	case a.Objection != "":
	case d.promised != "" && d.promised != from:
		a.Rival = d.promised
	default:
		d.promised = from
	}
	if v := d.voter; v != nil && v.isWhole() {
		a.Term, a.Index = v.log.Position()
		a.Members = v.members()
	}
	for _, peer := range d.keepers() {
		if p := d.presence.Get(peer); p.Testimony() > msg.ProofGrace {
			a.Ended = append(a.Ended, msg.EndedPeer{Peer: peer, Proof: p.Testimony(), For: d.step.Now.Sub(p.Since)})
		}
	}
	d.send(from, &msg.Directory{Polled: a})
}

// found takes the next step toward a directory: it polls the peers every so often while this one needs
// the directory and has no leader.
func (d *Directory) found() {
	switch {
	case d.poll != nil && d.poll.won:
	case d.leaderInReach().peer != "":
		d.endPoll("")
		d.wanted, d.pause, d.pollAt, d.electing = false, 0, time.Time{}, time.Time{}
	case d.poll != nil:
		d.continuePoll()
	case !d.needsLeader() || d.step.Now.Before(d.pollAt):
	case !d.mayPoll():
		d.delegate()
	case d.promised != "":
		d.obstacle = foundingAt(d.promised)
	case d.awaitsElection():
		d.wanted, d.obstacle = false, votersElect
		d.pollLater()
	case d.objection() != "":
		d.wanted, d.obstacle = false, d.objection()
		d.pollLater()
	default:
		d.poll = &poll{number: d.nextNumber(), answers: map[string]*msg.PollAnswer{}}
		d.wanted, d.promised = false, d.self
		d.continuePoll()
	}
}

// needsLeader reports whether this peer has a reason to poll. The end of the other voters is one, since its copy
// and the proof might be lost before anybody asks. A refusal is too weak a proof for that, except in a pair.
func (d *Directory) needsLeader() bool {
	hasOldNames := len(d.unreported) > 0 && !d.isFounded()
	if len(d.requests) > 0 || d.wanted || hasOldNames {
		return true
	}
	least := msg.ProofGoodbye
	switch {
	case d.resting > 0 && !d.isVoter() && len(d.votersInReach()) > 0: // Those have the same reason.
		return false
	case d.voter == nil:
		least = msg.ProofPerson
	case len(d.charter.Voters) <= 2:
		least = msg.ProofRefusal
	}
	missing := slices.DeleteFunc(slices.Clone(d.charter.Voters), d.reaches)
	mayRun := func(peer string) bool { return d.presence.Get(peer).Testimony() < least }
	return len(missing) > 0 && !slices.ContainsFunc(missing, mayRun)
}

func foundingAt(peer string) string {
	return fmt.Sprintf("peer %s has begun to found the directory", peer)
}

// pollLater sets the time of the next poll, after a random pause that doubles.
func (d *Directory) pollLater() {
	d.pause = backoff.Next(d.pause, firstPollPause, longPollPause)
	d.pollIn(d.pause/2 + time.Duration(d.rand.Int64N(int64(d.pause))))
}

func (d *Directory) pollIn(wait time.Duration) {
	d.pollAt = d.step.Now.Add(wait)
	d.wakeAfter(wait)
}

// endPoll ends this peer's poll, if it has one, and releases the peers from their promises. obstacle
// says why it has founded nothing, or is "".
func (d *Directory) endPoll(obstacle string) {
	d.obstacle = obstacle
	if d.poll == nil {
		return
	}
	asked := slices.Sorted(maps.Keys(d.poll.answers))
	d.poll, d.promised, d.dirty = nil, "", true
	d.announce()
	for _, peer := range asked {
		d.tell(peer)
	}
	d.pollLater()
	if many := len(asked) - msg.ManyPeers; many > 0 {
		d.pollIn(d.pollAt.Sub(d.step.Now) + time.Duration(many)*pausePerPeer)
	}
}

// continuePoll asks the peers that have not been asked, and concludes when all have agreed.
func (d *Directory) continuePoll() {
	p := d.poll
	if !p.hasAskedAll {
		p.hasAskedAll = true
		for _, peer := range append(d.linkedPeers(), d.self) {
			if _, asked := p.answers[peer]; !asked {
				p.answers[peer] = nil
				p.open++
				d.send(peer, &msg.Directory{Poll: p.number})
			}
		}
	}
	if p.open == 0 {
		d.conclude()
	}
}

// polled takes an answer. Of two rivals the one with the lower ID keeps its promises and asks again, so that
// one of them gets them all.
func (d *Directory) polled(from string, a *msg.PollAnswer) {
	d.learn(a.Charter)
	switch p := d.poll; {
	case p == nil || p.won || p.number != a.Poll:
	case a.Objection != "":
		d.electing = time.Time{}
		d.endPoll(a.Objection)
	case a.Rival == "":
		if earlier, asked := p.answers[from]; asked && earlier == nil {
			p.answers[from] = a
			p.open--
		}
	case a.Rival < d.self || !d.reaches(a.Rival):
		d.endPoll(foundingAt(a.Rival))
	default:
		d.step.After(firstPollPause, func() {
			p.forget(from)
			d.dirty = true
		})
	}
}

// conclude acts on a poll to which all linked peers have agreed.
func (d *Directory) conclude() {
	f := d.tally()
	obstacle := cmp.Or(d.objection(), d.waitsForVoters(&f))
	canElect := obstacle == "" && 2*f.copies > len(d.charter.Voters)
	switch {
	case !canElect:
		d.electing = time.Time{}
	case d.electing.IsZero():
		d.electing = d.step.Now
	}
	switch {
	case obstacle != "":
		d.endPoll(obstacle)
	case canElect && d.step.Now.Sub(d.electing) < electionTime:
		d.endPoll(votersElect)
	case f.best != "" && f.best != d.self:
		d.endPoll(foundingAt(f.best))
		d.send(f.best, &msg.Directory{Wanted: true})
	default:
		d.poll.won = true
		d.step.Emit(&msg.DirectoryFounded{Without: f.missing, Emptied: d.isFounded() && f.best == ""})
		d.begin(msg.Founding{
			Generation: f.generation + 1, Peers: uint64(len(d.poll.answers)), ID: d.rand.Uint64() | 1,
		})
	}
}

// waitsForVoters says why the directory cannot go on without the missing voters, or is empty. If they are a
// majority they may have changes that no other has, so they get the grace period to start again.
func (d *Directory) waitsForVoters(f *findings) string {
	areMajority := 2*f.copies < len(d.charter.Voters)
	for _, peer := range f.missing {
		switch e := f.ended[peer]; {
		case e.Proof == msg.NoProof:
			return fmt.Sprintf("the directory waits for its voters, of which it misses %s; %s",
				some(f.missing), recoverAdvice)
		case e.Proof < msg.ProofPerson && areMajority && e.For < d.step.Grace:
			return fmt.Sprintf("most of the directory's voters have ended, and it waits for %s "+
				"until the grace period is over; %s", some(f.missing), recoverAdvice)
		}
	}
	return ""
}

// proclaim ends a founding once its log is on disk. Other peers then drop their copies of the last one.
func (d *Directory) proclaim() {
	if d.poll != nil && d.poll.won {
		d.learn(msg.Charter{Founding: d.voter.state.founding, Voters: []string{d.self}})
		d.endPoll("")
	}
}

// union returns a new list of the peers in a, and then those that only b has.
func union(a, b []string) []string {
	all := slices.Clone(a)
	for _, peer := range b {
		if !slices.Contains(all, peer) {
			all = append(all, peer)
		}
	}
	return all
}

// some lists up to three peers for a message, and counts the rest.
func some(peers []string) string {
	const most = 3
	switch {
	case len(peers) == 1:
		return "peer " + peers[0]
	case len(peers) > most:
		return fmt.Sprintf("peers %s and %d more", strings.Join(peers[:most], ", "), len(peers)-most)
	}
	return "peers " + strings.Join(peers, ", ")
}
