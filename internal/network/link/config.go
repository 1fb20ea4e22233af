package link

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/protocol"
	ma "github.com/multiformats/go-multiaddr"
	"github.com/prometheus/client_golang/prometheus"
)

// Errors that callers can test for.
var (
	ErrDown    = errors.New("link: no link to the peer")
	ErrFull    = errors.New("link: full") // the text names the limit
	ErrTooLong = errors.New("link: frame too long")
	ErrRefused = errors.New("link: refused") // by either side; the text says why
	ErrVersion = fmt.Errorf("%w: another wire version", ErrRefused)
	ErrClosed  = errors.New("link: closed")
)

// Class says which of a link's two streams a frame travels on. Frames of one class arrive in the order in which they
// were sent; there is no order between classes.
type Class int

// The classes.
const (
	// Control carries gossip, failure detection and other small messages that must not wait behind tasks.
	Control Class = iota
	// Task carries tasks, results and reference counts.
	Task
	// classes is the number of classes.
	classes
)

func (c Class) String() string {
	switch c {
	case Control:
		return "control"
	case Task:
		return "task"
	}
	return fmt.Sprintf("class %d", int(c))
}

// The protocols.
const (
	ControlProtocol protocol.ID = "/raygo/ctl/1"
	TaskProtocol    protocol.ID = "/raygo/task/1"
	BulkProtocol    protocol.ID = "/raygo/obj/1"
	LaneProtocol    protocol.ID = "/raygo/lane/1"
)

// Limits of the wire.
const (
	MaxFrame = 4 << 20  // bytes of a frame
	MaxHello = 64 << 10 // bytes of an encoded Hello
	maxNote  = MaxHello + 64
)

// Hello is what each side says of itself as a link begins.
type Hello struct {
	// Versions has the sender's wire version twice. Every release reads this field, so that it can name the version
	// that it refuses. Those up to 0.7.0 take it for a range.
	Versions    [2]uint16 `cbor:"1,keyasint"`
	Cluster     string    `cbor:"2,keyasint"`
	Peer        string    `cbor:"3,keyasint"` // its peer ID; New fills it in
	Incarnation uint64    `cbor:"4,keyasint"` // rises with every start of the peer
	// Session is a random number that the opener draws. It ties the link's two streams together,
	// and the acceptor repeats it.
	Session uint64   `cbor:"5,keyasint"`
	Advert  []byte   `cbor:"6,keyasint,omitempty"`
	Addrs   []string `cbor:"7,keyasint,omitempty"` // where it can be dialled, without the peer ID
	// Resume is the Session of the sender's idle link to the receiver, or 0.
	Resume uint64 `cbor:"9,keyasint,omitempty"`
}

// Handler is told what happens on links. For each peer, calls of Up and Down alternate, and Frames
// is only called between an Up and its Down. Calls of Frames for one class never overlap; calls for
// different classes may. While Frames blocks, its stream is not read, so the sender's buffers fill
// and ours do not. Frames must return when the handler's owner shuts down.
type Handler interface {
	// Up reports a new link, with the other side's Hello.
	Up(p string, h Hello)
	// Down reports that the link has ended. Unanswered frames may or may not have arrived.
	Down(p string, reason string)
	// Frames brings all the frames of one read, in order. The bytes are the
	// handler's to keep.
	Frames(p string, c Class, frames [][]byte)
}

// Config configures a Mesh. A zero field takes its default, given in parentheses.
type Config struct {
	// Host is required. If it has a method ClearBackoff(peer.ID), as internal/network/host does, dials skip
	// libp2p's backoff.
	Host    host.Host
	Hello   Hello   // required: versions, cluster, incarnation
	Handler Handler // required
	// Release is this peer's, such as "0.8.0", for the refusal of a peer with another wire version.
	Release string

	// Bulk serves a stream that another peer opened with OpenBulk. The stream
	// is closed when it returns, and reset when the link goes. nil: refused.
	Bulk func(p string, s network.Stream)
	// DialLane opens a further connection to a member, which reaches AcceptLane there. Lane is Bulk for
	// lanes. Both are nil if there are to be none.
	DialLane func(ctx context.Context, at ma.Multiaddr, p peer.ID) (net.Conn, error)
	Lane     func(p string, s *Lane)
	// Admit can refuse links and bulk streams to a peer that passed the host's handshake. Nil
	// admits everybody.
	Admit func(c network.Conn) error
	// Idling lets idle links give up their connections. With nil they never do.
	Idling IdlePolicy
	// Strain, if set, returns a number above 1 while this machine is overloaded. Fewer peers are then dialled at once,
	// and less often. It is called under the mesh's lock.
	Strain func() int
	// DialFailed, if set, is told why a kept peer could not be dialled.
	DialFailed func(p string, err error)
	// Measured, if set, is told the shortest round trip after each of a new connection's first measurements. It may
	// block as Handler.Frames may. RoundTrips has the later measurements.
	Measured func(p string, rtt time.Duration)
	// Arriving, if set, is told that bytes have come from a peer that Handler.Frames does not show: those of objects,
	// notes, or a part of a frame. It must not block.
	Arriving func(p string)

	MaxLinks  int          // most links, and most kept peers (4,096)
	MaxQueue  [classes]int // bytes that wait to be sent to one peer, per class (8 MiB, 64 MiB)
	MaxQueued int          // bytes that wait to be sent to all (512 MiB)
	MaxBulk   int          // bulk streams with one peer, each way (64)
	// MaxRate is how many frames a second a peer may send in each class. It may send twice that in
	// a burst. (200,000 and 4,000,000)
	MaxRate [classes]int
	Ping    time.Duration // how often the round trip is measured, with few links (2 s)
	// Silence ends a link when nothing was heard for that long, or when a write or an incoming
	// frame made no progress for that long. (15 s)
	Silence   time.Duration
	IdleAfter time.Duration    // how long a link is unused before it may go idle (30 s)
	Handshake time.Duration    // the longest that a link takes to come up once there is a connection (10 s)
	Dial      time.Duration    // the longest that dialling a peer takes (10 s)
	Retry     [2]time.Duration // backoff between dials to a kept peer (200 ms, 5 s)
	// RetryRefused is the pause before another handshake with a peer that has refused one. (30 s)
	RetryRefused time.Duration
	// Ban is how long a peer that broke the protocol is refused. It doubles with each ban, up to 32
	// times this value. (10 s)
	Ban time.Duration

	Registerer prometheus.Registerer // nil: not counted anywhere
	Logger     *slog.Logger          // nil: silent
}

// Status describes the link to one peer.
type Status struct {
	Peer        string
	Up          bool
	Kept        bool      // redialled whenever it has no link
	Since       time.Time // when the link came up or went down
	Hello       Hello     // of the link that is up
	Addr        string    // of the other end
	Relayed     bool
	RTT         time.Duration // smoothed; 0: not measured yet
	RTTMin      time.Duration
	Queued      [2]int // bytes that wait to be sent, per class
	BytesIn     uint64 // of this link, bulk included
	BytesOut    uint64
	FramesIn    uint64
	FramesOut   uint64
	Bulk        int    // open bulk streams, both ways
	Err         string // why it is not up, as far as is known
	BannedUntil time.Time
	// OtherVersion says that its last link was refused because it has another wire version.
	OtherVersion bool
}
