package gossip

import (
	"cmp"
	"container/list"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
)

// Bounds of a view.
const (
	MaxPeers  = 10_000
	maxGraves = 4096
	buckets   = 64 // hashes that two views compare
)

// View is what is known of the peers of a cluster. It is not safe for concurrent
// use.
type View struct {
	self   string
	verify func(peer string, msg, sig []byte) bool
	known  map[string]*entry
	// inBucket has the entries of known by entry.bucket, sorted by peer. So a comparison reads only the
	// buckets that differ.
	inBucket [buckets][]*entry
	// graves has the latest incarnation of each peer that was declared dead. Adverts and loads of
	// that incarnation or an earlier one are ignored, so that gossip cannot bring the peer back.
	graves map[string]grave
	buried []string // keys of graves, oldest first

	// hashes and queues are kept up to date, so that no comparison and no digest walks all peers.
	// queues has the entries with a load by entry.sent, the longest waiting first.
	hashes [buckets]uint64
	queues [maxSent + 1]list.List
	// byNews has all entries, first the one that has gone longest without news. period counts the calls of quiet.
	byNews list.List
	period int

	refused uint64 // adverts for which there was no room
}

// ErrFull means that the view already holds MaxPeers.
var ErrFull = errors.New("gossip: the table of peers is full")

// Refused counts the adverts for which there was no room.
func (v *View) Refused() uint64 { return v.refused }

type entry struct {
	peer   string
	advert *Advert
	load   *Load
	// sent counts the digests that have carried this load. Those sent least often go first.
	sent int
	// queued is the entry's element in View.queues[sent]. It is nil while the entry has no load.
	queued *list.Element
	// bucket is the index in View.hashes that covers the peer's advert.
	bucket int
	// newsIn is the View.period of the last news of the peer, and place is the entry's element in View.byNews.
	newsIn int
	place  *list.Element
}

// NewView makes the view of peer self. verify checks a signature by a peer's key;
// the peer's ID is its key.
func NewView(self string, verify func(peer string, msg, sig []byte) bool) *View {
	return &View{self: self, verify: verify, known: map[string]*entry{}, graves: map[string]grave{}}
}

// Put merges an advert and reports whether it was new. An advert with a bad signature, of a dead
// incarnation, or of a client that is only for its links, changes nothing.
func (v *View) Put(a *Advert) (news bool, err error) {
	if err := a.check(); err != nil {
		return false, err
	}
	e := v.known[a.Peer]
	if e != nil && !a.newer(e.advert) || v.isBuried(a.Peer, a.Incarnation) || a.isForLinksOnly() {
		return false, nil
	}
	if n := len(a.Bytes()); n > MaxAdvert {
		return false, fmt.Errorf("%w: %d bytes, at most %d are allowed", ErrAdvert, n, MaxAdvert)
	}
	if !v.verify(a.Peer, a.signed(), a.Sig) {
		return false, fmt.Errorf("%w: peer %s has not signed it", ErrAdvert, a.Peer)
	}
	if e == nil {
		if len(v.known) >= MaxPeers {
			v.refused++
			return false, fmt.Errorf("%w: %d peers are known", ErrFull, len(v.known))
		}
		e = v.add(a.Peer)
	}
	v.setAdvert(e, new(*a))
	return true, nil
}

// setAdvert replaces an entry's advert, which may be nil before or after.
func (v *View) setAdvert(e *entry, a *Advert) {
	v.hashes[e.bucket] ^= hashOf(e.advert) ^ hashOf(a)
	e.advert = a
	v.touch(e)
}

// touch restarts the time for which there has been no news of a peer.
func (v *View) touch(e *entry) {
	e.newsIn = v.period
	v.byNews.MoveToBack(e.place)
}

// unwatched restarts that time for a peer that the detector has watched until now.
func (v *View) unwatched(peer string) {
	if e := v.known[peer]; e != nil {
		v.touch(e)
	}
}

// setLoad gives an entry a load that no digest has carried. A load that has changed goes to the
// front of the queue. One with only a higher beat goes to the back, or keeps the place of the
// previous one if that was not sent yet.
func (v *View) setLoad(e *entry, l *Load) {
	if e.queued == nil || e.sent > 0 {
		v.requeue(e, 0)
	}
	if l.differs(e.load) {
		v.queues[0].MoveToFront(e.queued)
	}
	e.load = l
	v.touch(e)
}

// requeue moves e to the back of the queue of the loads that were sent so often.
func (v *View) requeue(e *entry, sent int) {
	v.unqueue(e)
	e.sent, e.queued = sent, v.queues[sent].PushBack(e)
}

func (v *View) unqueue(e *entry) {
	if e.queued != nil {
		v.queues[e.sent].Remove(e.queued)
	}
}

// add makes an entry, without advert or load, for a peer that has none.
func (v *View) add(peer string) *entry {
	e := &entry{peer: peer, bucket: bucketOf(peer), newsIn: v.period}
	v.known[peer], e.place = e, v.byNews.PushBack(e)
	v.inBucket[e.bucket] = slices.Insert(v.inBucket[e.bucket], v.indexOf(e), e)
	return e
}

// remove undoes add.
func (v *View) remove(e *entry) {
	v.setAdvert(e, nil)
	v.unqueue(e)
	v.byNews.Remove(e.place)
	delete(v.known, e.peer)
	i := v.indexOf(e)
	v.inBucket[e.bucket] = slices.Delete(v.inBucket[e.bucket], i, i+1)
}

// indexOf returns where an entry is in its bucket, or belongs.
func (v *View) indexOf(e *entry) int {
	byPeer := func(x, y *entry) int { return cmp.Compare(x.peer, y.peer) }
	i, _ := slices.BinarySearchFunc(v.inBucket[e.bucket], e, byPeer)
	return i
}

// PutLoad merges a load of a peer whose advert is known. It reports whether that
// is news, and whether the advert is wanted: it is unknown, or of an earlier
// incarnation.
func (v *View) PutLoad(l Load) (news, wanted bool) {
	if l.Peer == v.self || v.isBuried(l.Peer, l.Incarnation) {
		return false, false
	}
	e := v.known[l.Peer]
	if e == nil || e.advert == nil || e.advert.Incarnation < l.Incarnation {
		return false, true
	}
	if !l.newer(e.load) {
		return false, false
	}
	l.Other, l.Held = bounded(l.Other), boundedUsers(l.Held)
	v.setLoad(e, &l)
	return true, false
}

// SetLoad sets this peer's own load.
func (v *View) SetLoad(l Load) {
	e := v.known[v.self]
	if e == nil {
		e = v.add(v.self)
	}
	v.setLoad(e, &l)
	v.queues[0].MoveToFront(e.queued) // nobody else can pass it on yet
}

// quiet returns the peers that are not watched, and of which there was no news during so many calls.
// A peer that dies before we link to it never reaches the detector.
func (v *View) quiet(calls int, watched func(peer string) bool) (quiet []string) {
	v.period++
	for v.byNews.Len() > 0 {
		e := v.byNews.Front().Value.(*entry)
		if v.period-e.newsIn <= calls {
			break
		}
		v.touch(e)
		if e.peer != v.self && e.advert != nil && !watched(e.peer) {
			quiet = append(quiet, e.peer)
		}
	}
	return quiet
}

// Advert returns a peer's advert, or nil.
func (v *View) Advert(peer string) *Advert {
	if e := v.known[peer]; e != nil {
		return e.advert
	}
	return nil
}

// Load returns a peer's load, or nil.
func (v *View) Load(peer string) *Load {
	if e := v.known[peer]; e != nil {
		return e.load
	}
	return nil
}

// Adverts returns all known adverts, sorted by peer.
func (v *View) Adverts() []*Advert {
	out := make([]*Advert, 0, len(v.known))
	for _, e := range v.known {
		if e.advert != nil {
			out = append(out, e.advert)
		}
	}
	slices.SortFunc(out, func(a, b *Advert) int { return cmp.Compare(a.Peer, b.Peer) })
	return out
}

// Digest returns up to n loads that were sent least often, and counts them as sent. Ties take
// turns.
func (v *View) Digest(n int) []Load {
	picked := make([]*entry, 0, n)
	for sent := range v.queues {
		for at := v.queues[sent].Front(); at != nil && len(picked) < n; at = at.Next() {
			picked = append(picked, at.Value.(*entry))
		}
	}
	out := make([]Load, len(picked))
	for i, e := range picked {
		out[i] = *e.load
		v.requeue(e, min(e.sent+1, maxSent))
	}
	return out
}

// maxSent caps entry.sent.
const maxSent = 31

func bucketOf(peer string) int {
	h := fnv.New32a()
	_, _ = h.Write([]byte(peer)) // never fails
	return int(h.Sum32() % buckets)
}

// hashOf hashes an advert's stamp, and is 0 for nil. The hash of a bucket is the XOR of these.
func hashOf(a *Advert) uint64 {
	if a == nil {
		return 0
	}
	h := fnv.New64a()
	_, _ = h.Write([]byte(a.Peer))
	_, _ = h.Write(binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, a.Incarnation), a.Seq))
	return h.Sum64()
}

// Hashes returns one hash per bucket of adverts. Two views with the same hash agree on that bucket.
func (v *View) Hashes() []uint64 { return slices.Clone(v.hashes[:]) }

// Stamp names an advert.
type Stamp struct {
	Peer        string `cbor:"1,keyasint"`
	Incarnation uint64 `cbor:"2,keyasint"`
	Seq         uint64 `cbor:"3,keyasint,omitempty"`
}

// Stamp names the advert.
func (a *Advert) Stamp() Stamp { return Stamp{Peer: a.Peer, Incarnation: a.Incarnation, Seq: a.Seq} }

// Differing are the buckets in which the view differs from one with these
// hashes.
func (v *View) Differing(theirs []uint64) []int {
	var out []int
	for i, h := range &v.hashes {
		if i >= len(theirs) || theirs[i] != h {
			out = append(out, i)
		}
	}
	return out
}

// Stamps name the adverts in some buckets, at most n.
func (v *View) Stamps(of []int, n int) []Stamp {
	var out []Stamp
	for _, a := range v.advertsIn(of) {
		out = append(out, a.Stamp())
	}
	return out[:min(len(out), n)]
}

// advertsIn returns the adverts in some buckets. Another peer names those, so they may repeat or not exist.
func (v *View) advertsIn(of []int) (out []*Advert) {
	for bucket, entries := range &v.inBucket {
		if !slices.Contains(of, bucket) {
			continue
		}
		for _, e := range entries {
			if e.advert != nil {
				out = append(out, e.advert)
			}
		}
	}
	return out
}

// Compare compares some buckets of this view with another peer's stamps. It returns the adverts
// that the other peer lacks, and the peers of which the other has newer adverts.
func (v *View) Compare(of []int, theirs []Stamp) (lacks []*Advert, newer []string) {
	have := map[string]Stamp{}
	for _, s := range theirs {
		have[s.Peer] = s
		if s.Peer == v.self || v.isBuried(s.Peer, s.Incarnation) {
			continue
		}
		a := v.Advert(s.Peer)
		if a == nil || s.Incarnation > a.Incarnation || s.Incarnation == a.Incarnation && s.Seq > a.Seq {
			newer = append(newer, s.Peer)
		}
	}
	for _, a := range v.advertsIn(of) {
		s, ok := have[a.Peer]
		if !ok || a.Incarnation > s.Incarnation || a.Incarnation == s.Incarnation && a.Seq > s.Seq {
			lacks = append(lacks, a)
		}
	}
	return lacks, newer
}
