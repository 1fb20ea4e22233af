package host

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/muxer/yamux"
	"github.com/libp2p/go-libp2p/p2p/protocol/circuitv2/client"
)

// All relayed connections of a peer share its connection to the relay, where yamux queues 64 messages of any size.
const (
	// relayedMessage is so small that a ping waits at most 2 s in that queue at 1 Mbit/s.
	relayedMessage = 4000
	// relayedWriteWait is long, since a connection may have a small share of a slow link. The connections to the relay
	// notice a host that is gone.
	relayedWriteWait = time.Minute
)

// A relay holds what a fast sender is ahead of a slow receiver, up to the window of the stream. Windows start at
// 256 KiB. While a host relays, each grows by at most maxGrowth, and all together by maxGrowthInAll. At these bounds a
// transfer over a long path is slower.
const (
	maxGrowth      = 8 << 20
	maxGrowthInAll = 256 << 20
)

// muxer is yamux with raygo's settings.
type muxer struct{ h *Host }

// NewConn implements network.Multiplexer.
func (m muxer) NewConn(c net.Conn, isServer bool, scope network.PeerScope) (network.MuxedConn, error) {
	mux := *yamux.DefaultTransport // copied: all hosts of this process share the default
	mux.KeepAliveInterval = keepAlive
	mux.MeasureRTTInterval = measureEvery
	mux.MaxMessageSize = maxMessage
	if _, isRelayed := c.RemoteAddr().(*client.NetAddr); isRelayed {
		mux.MaxMessageSize, mux.ConnectionWriteTimeout = relayedMessage, relayedWriteWait
	}
	return mux.NewConn(c, isServer, windowScope{scope, m.h})
}

// windowScope gives each stream of a connection a window.
type windowScope struct {
	network.PeerScope
	h *Host
}

// BeginSpan implements network.ResourceScope.
func (s windowScope) BeginSpan() (network.ResourceScopeSpan, error) {
	span, err := s.PeerScope.BeginSpan()
	if err != nil {
		return nil, err
	}
	return &window{ResourceScopeSpan: span, h: s.h}, nil
}

// window is the memory that yamux has reserved for one stream.
type window struct {
	network.ResourceScopeSpan
	h *Host
	// grown is its part of Host.growth.
	grown atomic.Int64
}

// ReserveMemory implements network.ResourceScope. Yamux asks for growth with less than the highest priority, and does
// without if that fails.
func (w *window) ReserveMemory(size int, priority uint8) error {
	counts := priority != network.ReservationPriorityAlways && w.h.RelayLoad().Connections > 0
	more := int64(size)
	if counts && (w.grown.Load()+more > maxGrowth || w.h.growth.Load()+more > maxGrowthInAll) {
		return network.ErrResourceLimitExceeded
	}
	err := w.ResourceScopeSpan.ReserveMemory(size, priority)
	if counts && err == nil {
		w.grown.Add(more)
		w.h.growth.Add(more)
	}
	return err
}

// Done implements network.ResourceScopeSpan.
func (w *window) Done() {
	w.ResourceScopeSpan.Done()
	w.h.growth.Add(-w.grown.Swap(0))
}
