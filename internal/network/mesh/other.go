package mesh

import (
	"time"

	ma "github.com/multiformats/go-multiaddr"

	"github.com/raygo/raygo/gossip"
)

// otherPeer is what the mesh knows of another member. That decides whom it dials, lists and assumes a link to. Who is
// gone for jobs is not decided here, but by the core's table.
type otherPeer struct {
	// advert is the peer's latest advert, and is never nil. It is only a stub if no advert has arrived, and lacks the
	// resources if they do not count (see offerOf).
	advert *gossip.Advert
	learnt time.Time // when its advert arrived
	host   string    // its machine's name, from its last answer

	// state changes only by note. died is when it last became one of the dead states.
	state peerState
	died  time.Time

	// doubt is how far a rumour about the peer has got. A new advert or connection ends it.
	doubt doubt

	// last says how its last link ended, and so how the next one may begin.
	last lastLink
}

// peerState is where the latest run of a member stands. Each new connection makes a new record, in stateMet.
type peerState uint8

const (
	stateHearsay   peerState = iota // Only gossip knows of it. It may get an idle link without a dial.
	stateMet                        // It has or has had a link. Only a dial gives it another.
	stateSuspected                  // It is met, and late for the failure detector.
	stateLeaving                    // It has said goodbye, and its link has not ended yet.
	stateDead                       // It was met, and gossip has dropped it.
	stateRevivable                  // Gossip has dropped it, and news makes it hearsay again.
	stateLeft                       // It has said goodbye, and only a new run brings it back.
)

// peerEvent is what the mesh learns of a member.
type peerEvent uint8

const (
	onNewRun    peerEvent = iota // an advert of a later run
	onAdvert                     // an advert of the same run
	onAssumed                    // an idle link that begins without a dial
	onAlive                      // the failure detector's verdict
	onSuspected                  // likewise
	onDropped                    // its verdict of death, or gossip has forgotten the member
	onSighted                    // news from others, where mayRevive holds
	onGoodbye                    // its own notice that it leaves
	onUnlinked                   // the end of its link
)

// transitions has the next state for each event. An event that is not listed changes nothing.
var transitions = map[peerState]map[peerEvent]peerState{
	stateHearsay: {onAssumed: stateMet, onDropped: stateRevivable, onGoodbye: stateLeaving},
	stateMet: {
		onNewRun: stateHearsay, onSuspected: stateSuspected, onDropped: stateDead, onGoodbye: stateLeaving,
	},
	stateSuspected: {onNewRun: stateHearsay, onAlive: stateMet, onDropped: stateDead, onGoodbye: stateLeaving},
	stateLeaving:   {onNewRun: stateHearsay, onDropped: stateLeft, onUnlinked: stateLeft},
	stateDead: {
		onNewRun: stateHearsay, onAdvert: stateMet, onAlive: stateMet, onSuspected: stateSuspected,
		onDropped: stateDead, onSighted: stateRevivable, onGoodbye: stateLeft,
	},
	stateRevivable: {
		onNewRun: stateHearsay, onAdvert: stateHearsay, onAlive: stateHearsay, onSuspected: stateHearsay,
		onDropped: stateRevivable, onAssumed: stateDead, onGoodbye: stateLeft,
	},
	stateLeft: {onNewRun: stateHearsay},
}

// note takes an event. roster.reindex must follow.
func (o *otherPeer) note(e peerEvent, now time.Time) {
	next, changes := transitions[o.state][e]
	if !changes {
		return
	}
	o.state = next
	if e == onDropped || next == stateLeft {
		o.died = now
	}
}

// isDead reports whether the member is in one of the states in which it is listed and dialled only for a while.
func (o *otherPeer) isDead() bool { return o.state >= stateDead }

func (o *otherPeer) isHearsay() bool { return o.state == stateHearsay }

func (o *otherPeer) saidGoodbye() bool { return o.state == stateLeaving || o.state == stateLeft }

// doubt is a step from an idle link that nobody questions to its end. rumours.go has the way.
type doubt uint8

const (
	doubtNone     doubt = iota
	doubtChecked        // The link is dialled only to see whether its peer lives.
	doubtAccused        // A rumour says that the peer is dead, or it has said goodbye over the idle link.
	doubtBelieved       // It has not refuted the rumour, so the link ends without a dial.
)

func (o *otherPeer) isAccused() bool { return o.doubt >= doubtAccused }

// lastLink is what is kept of a link that has ended.
type lastLink struct {
	// byRumour says that the link was idle, and ended in doubt. Nothing depended on it, so the peer is dialled again
	// only when others have news of it.
	byRumour bool
	// spare says that it ended in a large cluster, while this peer did not need it.
	spare bool

	// sighted is when others last had news of the peer, after it was declared dead here.
	sighted time.Time
	// revived is when gossip alone last gave the peer a new link after a dial of it had failed, or zero.
	revived time.Time

	// listenAddrs are those of the link. They are cleared once a refusal there has been reported.
	listenAddrs []ma.Multiaddr
}

// lastNews is when a dead peer died, or was heard by others after that.
func (o *otherPeer) lastNews() time.Time {
	if o.last.sighted.After(o.died) {
		return o.last.sighted
	}
	return o.died
}
