package topic

import (
	"errors"
	"log/slog"
	"time"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raygo/raygo/gossip"
)

// Config configures a Topic. A zero field takes its default.
type Config struct {
	Host    host.Host // required; whoever it lets in hears everything
	Cluster string    // required: the cluster's ID

	// Advert receives the adverts of other peers. Their sender is verified, but the advert's own
	// signature is not. Notice receives other peers' events. Each is called from one goroutine.
	// While it blocks, up to 1,024 messages wait; further ones are dropped and counted.
	Advert func(gossip.Advert)
	Notice func(from string, n Notice)

	// Admit reports whether to accept and pass on all of a member's messages. Any other member may say only that it
	// is there as a client, and that it leaves. Nil admits everybody.
	Admit func(p peer.ID) bool

	Gap time.Duration // between one advert of ours and the next (1 s)

	Registerer prometheus.Registerer // nil: not counted anywhere
	Logger     *slog.Logger          // nil: silent
}

// defaults fills in what is zero.
func (c *Config) defaults() error {
	switch {
	case c.Host == nil:
		return errors.New("topic: no host")
	case c.Cluster == "":
		return errors.New("topic: no cluster")
	case c.Gap < 0:
		return errors.New("topic: a negative time")
	}
	if c.Advert == nil {
		c.Advert = func(gossip.Advert) {}
	}
	if c.Notice == nil {
		c.Notice = func(string, Notice) {}
	}
	if c.Admit == nil {
		c.Admit = func(peer.ID) bool { return true }
	}
	if c.Gap == 0 {
		c.Gap = time.Second
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	return nil
}
