package gossip

import (
	"errors"
	"fmt"
	"slices"
	"time"
)

// ErrFrame is wrapped by errors about messages.
var ErrFrame = errors.New("gossip: not a valid message")

// version of the messages; it is their first byte.
const version = 1

type kind uint8

const (
	kindPing    kind = 1 + iota // are you there?
	kindAck                     // I am
	kindAsk                     // do you hear from About?
	kindVouch                   // I have, lately, from its Incarnation
	kindPush                    // a digest of loads; the answer is kindPull
	kindPull                    // a digest in return, which has no answer
	kindHashes                  // hashes of the known adverts, by bucket; answered by kindStamps if they differ
	kindStamps                  // stamps of the adverts in the buckets Of; answered by kindAdverts
	kindAdverts                 // adverts that the receiver lacks, and a request for those in Need
	kindNeed                    // a request for the adverts in Need
	kindBuried                  // Stamps of peers that the sender takes for dead, or that a rumour does
)

// message holds any kind of message. Unused fields are left out.
type message struct {
	Kind        kind     `cbor:"1,keyasint"`
	About       string   `cbor:"2,keyasint,omitempty"`
	Incarnation uint64   `cbor:"3,keyasint,omitempty"`
	Loads       []Load   `cbor:"4,keyasint,omitempty"`
	Hashes      []uint64 `cbor:"5,keyasint,omitempty"`
	Of          []int    `cbor:"6,keyasint,omitempty"`
	Stamps      []Stamp  `cbor:"7,keyasint,omitempty"`
	Adverts     []Advert `cbor:"8,keyasint,omitempty"`
	Need        []string `cbor:"9,keyasint,omitempty"`
}

func (m *message) bytes() []byte { return append([]byte{version}, encode(m)...) }

// parse decodes a message, and checks its version and its bounds.
func parse(b []byte) (*message, error) {
	switch {
	case len(b) == 0 || len(b) > MaxFrame:
		return nil, fmt.Errorf("%w: %d bytes", ErrFrame, len(b))
	case b[0] != version:
		return nil, fmt.Errorf("%w: it is of version %d, this peer speaks %d", ErrFrame, b[0], version)
	}
	var m message
	if err := decoding.Unmarshal(b[1:], &m); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrFrame, err)
	}
	if len(m.Loads) > 4*maxDigestLoads || len(m.Hashes) > buckets || len(m.Of) > buckets || len(m.Stamps) > maxStamps ||
		len(m.Adverts) > maxAdverts || len(m.Need) > maxStamps {
		return nil, fmt.Errorf("%w: more than a message may have", ErrFrame)
	}
	return &m, nil
}

// frame handles a message. Whatever it says, its sender is alive.
func (c *Core) frame(now time.Time, e *Frame) {
	if !c.links[e.From] {
		return
	}
	c.det.Heard(now, e.From)
	if asker, incarnation := c.det.takeAsker(now, e.From); asker != "" {
		c.send(asker, &message{Kind: kindVouch, About: e.From, Incarnation: incarnation})
	}
	m, err := parse(e.Bytes)
	if err != nil {
		c.emit(&Bad{Peer: e.From, Err: err})
		return
	}
	switch m.Kind {
	case kindPing:
		c.send(e.From, &message{Kind: kindAck})
	case kindAsk:
		if inc, ok := c.det.Knows(now, m.About); ok {
			c.send(e.From, &message{Kind: kindVouch, About: m.About, Incarnation: inc})
		} else if c.det.noteAsker(now, m.About, e.From) {
			c.send(m.About, &message{Kind: kindPing})
		}
	case kindVouch:
		c.det.Vouch(now, m.About, m.Incarnation)
	case kindPush, kindPull:
		c.digest(e.From, m)
	case kindHashes:
		if of := c.view.Differing(m.Hashes); len(of) > 0 {
			c.send(e.From, &message{Kind: kindStamps, Of: of, Stamps: c.view.Stamps(of, maxStamps)})
		}
	case kindStamps:
		lacks, newer := c.view.Compare(m.Of, m.Stamps)
		c.sendAdverts(e.From, lacks, newer)
		c.tellBuried(e.From, m.Stamps)
	case kindAdverts:
		stamps := make([]Stamp, len(m.Adverts))
		for i := range m.Adverts {
			c.learn(&m.Adverts[i], e.From)
			stamps[i] = m.Adverts[i].Stamp()
		}
		c.sendNeeded(e.From, m.Need)
		c.tellBuried(e.From, stamps)
	case kindNeed:
		c.sendNeeded(e.From, m.Need)
	case kindBuried:
		c.heardBuried(e.From, m.Stamps)
	}
}

// tellBuried tells a neighbour which of its stamps, theirs, are of peers that this one has buried;
// at most maxChecks of them. That is how a peer learns of a death whose rumour it has missed.
func (c *Core) tellBuried(to string, theirs []Stamp) {
	buried := slices.DeleteFunc(theirs, func(s Stamp) bool { return !c.view.isBuried(s.Peer, s.Incarnation) })
	if len(buried) == 0 {
		return
	}
	c.rng.Shuffle(len(buried), func(i, k int) { buried[i], buried[k] = buried[k], buried[i] })
	c.send(to, &message{Kind: kindBuried, Stamps: buried[:min(len(buried), maxChecks)]})
}

// heardBuried asks for a few of the peers that a neighbour has buried to be dialled, if their links
// idle. The report is not simply believed: after a partition, a neighbour has buried many that
// live. This peer may be one of them.
func (c *Core) heardBuried(from string, stamps []Stamp) {
	for _, s := range stamps {
		switch {
		case s.Peer == c.cfg.Self:
			c.emit(&Accused{Stamp: s, By: from})
		case c.idle[s.Peer] && c.checks < maxChecks:
			c.checks++
			c.emit(&Quiet{Peer: s.Peer})
		}
	}
}

// digest merges loads, asks for the adverts of peers that are new, and answers
// a push with a digest of our own.
func (c *Core) digest(from string, m *message) {
	var need []string
	var fresh []Load
	for _, l := range m.Loads {
		if c.view.outlives(l) {
			c.emit(&Sighted{Peer: l.Peer, Incarnation: l.Incarnation, Witness: from})
			c.othersChanged = true
		}
		before := c.view.Load(l.Peer)
		news, wanted := c.view.PutLoad(l)
		if news {
			c.othersChanged = c.othersChanged || l.differs(before)
			fresh = append(fresh, *c.view.Load(l.Peer))
		}
		if wanted {
			need = append(need, l.Peer)
		}
	}
	if len(fresh) > 0 {
		c.emit(&Loads{List: fresh})
	}
	if len(need) > 0 {
		c.send(from, &message{Kind: kindNeed, Need: need})
	}
	if m.Kind == kindPush {
		c.send(from, &message{Kind: kindPull, Loads: c.view.Digest(maxDigestLoads)})
	}
}

// sendNeeded answers a request for the adverts of peers, with those that are known here.
func (c *Core) sendNeeded(from string, peers []string) {
	var as []*Advert
	for _, p := range peers {
		if a := c.view.Advert(p); a != nil {
			as = append(as, a)
		}
	}
	c.sendAdverts(from, as, nil)
}

// sendAdverts sends adverts in messages of bounded size. The first message also asks for those in need.
func (c *Core) sendAdverts(to string, as []*Advert, need []string) {
	need = need[:min(len(need), maxStamps)]
	for len(as) > 0 || len(need) > 0 {
		m := &message{Kind: kindAdverts, Need: need}
		need = nil
		size := 0
		for _, a := range as[:min(len(as), maxAdverts)] {
			size += len(a.Bytes())
			if size > MaxFrame/2 && len(m.Adverts) > 0 {
				break
			}
			m.Adverts = append(m.Adverts, *a)
		}
		as = as[len(m.Adverts):]
		c.send(to, m)
	}
}
