package mesh

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/format"
)

// Bounds of the peers that are remembered from one start to the next.
const (
	maxKnown    = 1024
	forgetAfter = 14 * 24 * time.Hour
	// likeliest is how many of the best-ranked peers are dialled in every round of the search. They
	// are remembered for keepLikely instead of forgetAfter.
	likeliest    = 24
	keepLikely   = 366 * 24 * time.Hour
	knownKind    = "peers" // the file's format, of which there is version 1
	maxAddrs     = 16
	maxKnownFile = 4 << 20
	// peersPerPause paces the writes of a long list: see Known.saveIsDue.
	peersPerPause = 32
)

// knownPeer is a peer that was met, as it is kept on disk.
type knownPeer struct {
	Peer  string   `json:"peer"`
	Addrs []string `json:"addrs"`
	// Seen and First are when the peer was last and first seen alive.
	Seen  time.Time `json:"seen"`
	First time.Time `json:"first,omitzero"`
	// Gone says that the peer's process has probably ended: it said goodbye, or its machine refuses
	// connections. It ranks last, since it will dial this peer if it returns.
	Gone bool `json:"gone,omitempty"`
	// Incarnation is its latest run that is known here. Release 0.1.0 did not store it.
	Incarnation uint64 `json:"incarnation,omitempty"`
	// Left says that the run in Incarnation has said goodbye, or that the peer is gone for good.
	Left bool `json:"left,omitempty"`
	// ForGood is when the peer was declared gone for good, or zero. A person did that, unless
	// ByProvider is set.
	ForGood    time.Time `json:"gone_for_good,omitzero"`
	ByProvider bool      `json:"by_provider,omitempty"`
}

// odds ranks a peer by how likely it is to run: the longer it was here and the shorter it is away,
// the likelier. So servers behind a partition stay ahead of the batch jobs that ended since.
func (p *knownPeer) odds(now time.Time) float64 {
	here := time.Minute
	if !p.First.IsZero() {
		here += max(p.Seen.Sub(p.First), 0)
	}
	odds := here.Seconds() / (max(now.Sub(p.Seen), 0) + time.Minute).Seconds()
	if p.Gone {
		return -1 / odds
	}
	return odds
}

// Known remembers the peers that this one has met. With them a restarted peer finds its cluster
// even if its bootstrap peers are gone. It also keeps the evidence of their ends for the next run's table of
// who is there. It is safe for concurrent use.
type Known struct {
	path string
	// newer is set if a later release wrote the file. The file is then never overwritten.
	newer error

	mu sync.Mutex // guards all below
	// byID has at most maxKnown peers, by peer ID.
	byID map[string]*knownPeer
	// linked has the members with a link, remembered or not. The roster bounds it. away has the other peers of byID,
	// so that timers need not walk those that are there.
	linked, away map[string]bool
	// confirmed is when the linked peers were last noted as alive. Their field Seen lags behind it: see catchUp.
	confirmed time.Time
	// changed says that the list differs from the file.
	changed bool
	// grown says that the file lacks some peers, and saved is when it was last written. See saveIsDue.
	grown bool
	saved time.Time
	// urgent asks for a write before the next turn of saveEvery.
	urgent chan struct{}
}

// OpenKnown reads the file of an earlier run. On an error it still returns a usable, empty list.
// That list is never saved over a file of a newer version.
func OpenKnown(path string, now time.Time) (*Known, error) {
	k := &Known{path: path, byID: map[string]*knownPeer{}, linked: map[string]bool{}, away: map[string]bool{}}
	k.urgent = make(chan struct{}, 1)
	st, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return k, nil
	}
	if err == nil && st.Size() > maxKnownFile {
		err = fmt.Errorf("%d bytes", st.Size())
	}
	var b []byte
	if err == nil {
		b, err = os.ReadFile(path)
	}
	if err == nil {
		k.newer = newerKnown(path, b)
	}
	if k.newer != nil {
		return k, k.newer
	}
	var all []knownPeer
	if err == nil {
		err = json.Unmarshal(b, &all)
		if err != nil {
			err = errors.Join(err, disk.SetAside(path))
		}
	}
	if err != nil {
		return k, fmt.Errorf("read the known peers %s: %w", path, err)
	}
	for i := range all {
		if all[i].Peer != "" && len(all[i].Addrs) > 0 {
			k.add(&all[i])
		}
	}
	k.forget(now)
	return k, nil
}

// newerKnown returns an error if a file is of a later version. Version 1 is a bare JSON list.
func newerKnown(path string, b []byte) error {
	var later struct{ Version int }
	if json.Unmarshal(b, &later) == nil && later.Version > 1 {
		b = format.Header(knownKind, later.Version)
	}
	_, err := format.Body(path, b, knownKind, 1)
	return err
}

// forget drops the peers that have been away for long. Time during which no peer at all was seen
// counts for nothing: then it was this machine that was away.
func (k *Known) forget(now time.Time) {
	if !k.anyAwaySince(now.Add(-forgetAfter)) {
		return
	}
	ranked := k.ranked(now)
	var latest time.Time
	for _, p := range ranked {
		if p.Seen.After(latest) {
			latest = p.Seen
		}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	for i, p := range ranked {
		limit := forgetAfter
		if i < likeliest && !p.Gone && !p.Left {
			limit = keepLikely
		}
		if latest.Sub(p.Seen) > limit {
			k.drop(p.Peer)
			k.changed = true
		}
	}
}

// anyAwaySince reports whether some peer without a link was last seen before a time.
func (k *Known) anyAwaySince(then time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	for peer := range k.away {
		if k.byID[peer].Seen.Before(then) {
			return true
		}
	}
	return false
}

// add enters a peer into the list, and drop takes one out. The caller holds the mutex.
func (k *Known) add(p *knownPeer) {
	k.byID[p.Peer] = p
	include(k.away, p.Peer, !k.linked[p.Peer])
}

func (k *Known) drop(peer string) {
	delete(k.byID, peer)
	delete(k.away, peer)
}

// Has reports whether a peer is known.
func (k *Known) Has(peer string) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.byID[peer] != nil
}

// Addrs returns the addresses of all known peers, the likeliest to run first.
func (k *Known) Addrs() (all []string) {
	for _, p := range k.ranked(time.Now()) {
		all = append(all, p.Addrs...)
	}
	return all
}

// saw notes that a run of a peer is alive, and its addresses.
func (k *Known) saw(peer string, incarnation uint64, addrs []string, now time.Time) {
	if len(addrs) == 0 {
		return
	}
	addrs = addrs[:min(len(addrs), maxAddrs)]
	k.mu.Lock()
	defer k.mu.Unlock()
	if have := k.byID[peer]; have != nil {
		if have.Left && have.Incarnation >= incarnation { // a late advert
			return
		}
		k.changed = k.changed || !slices.Equal(have.Addrs, addrs) || have.Incarnation != incarnation
		have.Addrs, have.Incarnation = slices.Clone(addrs), incarnation
		have.forgetEnd()
		k.alive(have, now)
		return
	}
	if len(k.byID) >= maxKnown {
		k.drop(slices.MaxFunc(k.all(), byOdds(now)).Peer)
	}
	k.add(&knownPeer{Peer: peer, Addrs: slices.Clone(addrs), Seen: now, First: now, Incarnation: incarnation})
	k.grown = true
}

// alive records that a peer runs. To spare writes, a new Seen alone makes the file stale only once an hour. The caller
// holds the mutex.
func (k *Known) alive(p *knownPeer, now time.Time) {
	k.changed = k.changed || p.Gone || !now.Truncate(time.Hour).Equal(p.Seen.Truncate(time.Hour))
	if p.First.IsZero() {
		p.First = p.Seen
	}
	p.Seen, p.Gone = now, false
}

// setLinked notes whether a member has a link.
func (k *Known) setLinked(peer string, linked bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if p := k.byID[peer]; p != nil {
		k.catchUp(p)
		include(k.away, peer, !linked)
	}
	include(k.linked, peer, linked)
}

// confirmLinks notes that all linked peers are alive. As in alive, that makes the file stale only once an hour.
func (k *Known) confirmLinks(now time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	anyLinked := len(k.byID) > len(k.away)
	k.changed = k.changed || anyLinked && !now.Truncate(time.Hour).Equal(k.confirmed.Truncate(time.Hour))
	k.confirmed = now
}

// catchUp applies the last confirmLinks to a peer. It must come before Seen is read, and before the peer's link ends
// or it leaves. The caller holds the mutex.
func (k *Known) catchUp(p *knownPeer) {
	if k.linked[p.Peer] && !p.Left && p.Seen.Before(k.confirmed) {
		p.Seen, p.Gone = k.confirmed, false
	}
}

// all returns the entries in no order. The caller holds the mutex.
func (k *Known) all() []*knownPeer {
	all := make([]*knownPeer, 0, len(k.byID))
	for _, p := range k.byID {
		k.catchUp(p)
		all = append(all, p)
	}
	return all
}

// remove forgets a peer for good.
func (k *Known) remove(peer string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.changed = k.changed || k.byID[peer] != nil
	k.drop(peer)
}

// gone records that a peer's process has probably ended, so that it ranks last.
func (k *Known) gone(peer string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if p := k.byID[peer]; p != nil && !p.Gone {
		p.Gone, k.changed = true, true
	}
}

// left notes that a run of a peer has ended in good order, and with it all earlier runs.
func (k *Known) left(peer string, incarnation uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if p := k.byID[peer]; p != nil && !p.Left && p.Incarnation <= incarnation {
		k.catchUp(p)
		p.Incarnation, p.Left, k.changed = incarnation, true, true
	}
}

// returned withdraws the record that a peer has left or is gone for good, because it has a new link.
func (k *Known) returned(peer string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if p := k.byID[peer]; p != nil && p.Left {
		p.forgetEnd()
		k.changed = true
	}
}

// forgetEnd clears the record that the peer has left or is gone for good.
func (p *knownPeer) forgetEnd() { p.Left, p.ForGood, p.ByProvider = false, time.Time{}, false }

// goneForGood records that a provider or a person has declared that a peer will not come back.
func (k *Known) goneForGood(peer string, byProvider bool, declared time.Time) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if p := k.byID[peer]; p != nil && !p.ByProvider {
		p.Left, p.Gone, p.ForGood, p.ByProvider, k.changed = true, p.Gone || byProvider, declared, byProvider, true
	}
}

// get returns what is known of a peer, which may be nothing. The caller must not change its addresses.
func (k *Known) get(peer string) knownPeer {
	k.mu.Lock()
	defer k.mu.Unlock()
	if p := k.byID[peer]; p != nil {
		k.catchUp(p)
		return *p
	}
	return knownPeer{}
}

// expected counts the peers that may still run.
func (k *Known) expected() (n int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, p := range k.byID {
		if !p.Gone && !p.Left {
			n++
		}
	}
	return n
}

// byOdds orders peers, the likeliest to run first.
func byOdds(now time.Time) func(a, b *knownPeer) int {
	return func(a, b *knownPeer) int {
		return cmp.Or(cmp.Compare(b.odds(now), a.odds(now)), b.Seen.Compare(a.Seen))
	}
}

// ranked returns the known peers, the likeliest to run first. The caller must not change their addresses.
func (k *Known) ranked(now time.Time) []knownPeer {
	k.mu.Lock()
	defer k.mu.Unlock()
	return rank(k.all(), now)
}

// rankedAway is like ranked, but has only the peers without a link.
func (k *Known) rankedAway(now time.Time) []knownPeer {
	k.mu.Lock()
	defer k.mu.Unlock()
	away := make([]*knownPeer, 0, len(k.away))
	for peer := range k.away {
		away = append(away, k.byID[peer])
	}
	return rank(away, now)
}

// rank returns copies of entries, the likeliest to run first.
func rank(entries []*knownPeer, now time.Time) []knownPeer {
	slices.SortFunc(entries, byOdds(now))
	ranked := make([]knownPeer, len(entries))
	for i, p := range entries {
		ranked[i] = *p
	}
	return ranked
}

// connected notes that some peer has a new connection. Work may come to depend on that peer, so the file must not lack
// it for long. In a small cluster it may be a voter within a moment, which a restart of all peers has to find.
func (k *Known) connected() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.changed = k.changed || k.grown
	if k.grown && len(k.byID) < peersPerPause {
		select {
		case k.urgent <- struct{}{}:
		default:
		}
	}
}

// saveIsDue reports whether the file should be written now. Every peer hears of every newcomer, and a write costs more
// than all else that it does about one. So peers that are known only from gossip wait one saveEvery for each
// peersPerPause that are remembered.
func (k *Known) saveIsDue(now time.Time) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.changed || k.grown && now.Sub(k.saved) >= saveEvery*time.Duration(len(k.byID)/peersPerPause)
}

var knownSubject = disk.Subject{
	What: "the list of known peers", Effect: "a restart may need --bootstrap", Tell: disk.TellNever,
}

// save writes the list if it has changed.
func (k *Known) save() error {
	k.mu.Lock()
	changed := k.changed || k.grown
	if changed {
		k.changed, k.grown, k.saved = false, false, time.Now()
	}
	k.mu.Unlock()
	if !changed || k.newer != nil {
		return nil
	}
	b, err := json.MarshalIndent(k.ranked(time.Now()), "", " ")
	if err == nil {
		err = atomicfile.WriteSynced(k.path, b)
	}
	if err != nil {
		k.mu.Lock()
		k.changed = true // so that the next call tries again
		k.mu.Unlock()
		return fmt.Errorf("keep the known peers: %w", err)
	}
	return nil
}
