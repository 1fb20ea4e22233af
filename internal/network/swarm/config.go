package swarm

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"time"

	"github.com/raygo/raygo/objects"
)

// Config says where things are and how much may happen at once.
type Config struct {
	// Self is this peer's name, which it never asks.
	Self string
	// Dial opens streams to other peers. Required.
	Dial Dialer
	// DialLane opens a further stream to a peer, on a connection of its own. It may be nil.
	DialLane Dialer
	// Lanes bounds those streams to one holder. Default: half of the CPUs, from 4 to 8.
	Lanes int
	// Store has the objects that are served and takes those that are fetched.
	Store *objects.Store
	// Saved has objects that are served although the Store lacks them. Nil: there are none.
	Saved Saved
	// Programs is the directory of files named by their CID. Empty: none are
	// served, and fetching one needs a Sink.
	Programs string
	// May reports whether a peer may have what it asks for. Default: everything is allowed.
	May func(peer string, k Key) bool
	// Sites says where other peers are. Nil: all are near.
	Sites Sites
	// InFlight bounds the bytes asked for and not here yet, of all fetches.
	// Default: 64 MiB.
	InFlight int64
	// PerHolder limits one fetch's outstanding blocks at one holder. A direct fetch follows the
	// holder's rate instead. Default: 8.
	PerHolder int
	// Flights bounds the fetches that run at a time. Default: 4,096.
	Flights int
	// Streams bounds the streams that are served to one peer at a time. Default: 16.
	Streams int
	// Stall is how long a holder may stay silent while it owes an answer. A full link pauses for seconds, and
	// asking again only adds to its queue. A dead holder is given up sooner, by Forget. Default: 15 s.
	Stall time.Duration
	// GiveUp is how long a fetch goes on without a new block. Default: 20 s.
	GiveUp time.Duration
	// Poll is how often a fetch asks its Holders again. Default: 200 ms.
	Poll time.Duration
	// Idle is how long an unused stream stays open. Default: 30 s.
	Idle time.Duration
	// BanFor is how long a peer is banned after it sent bad blocks of several objects. Default: 1
	// min.
	BanFor time.Duration
	// SpreadFrom is the size, in blocks, from which an object is spread: a request for a block that
	// was just sent to another peer is referred to that peer. Default: 9.
	SpreadFrom int
	// Logger gets the errors that no caller sees. Default: slog.Default().
	Logger *slog.Logger
}

// Validate reports the first field that cannot work.
func (c Config) Validate() error {
	switch {
	case c.Dial == nil:
		return errors.New("no dialer")
	case c.InFlight < 0, c.InFlight > 0 && c.InFlight < objects.BlockSize:
		return fmt.Errorf("%d bytes in flight are less than a block", c.InFlight)
	case c.PerHolder < 0 || c.PerHolder > maxAsked:
		return fmt.Errorf("%d blocks per holder are not between 1 and %d", c.PerHolder, maxAsked)
	case c.Flights < 0 || c.Streams < 0 || c.Lanes < 0 || c.SpreadFrom < 0:
		return errors.New("a bound is negative")
	case c.Stall < 0 || c.GiveUp < 0 || c.Poll < 0 || c.Idle < 0 || c.BanFor < 0:
		return errors.New("a time is negative")
	}
	return nil
}

func (c Config) withDefaults() Config {
	setDefault(&c.InFlight, 64<<20)
	setDefault(&c.PerHolder, 8)
	setDefault(&c.Flights, 4096)
	setDefault(&c.Streams, 16)
	setDefault(&c.Lanes, min(max(runtime.NumCPU()/2, 4), 8))
	setDefault(&c.Stall, 15*time.Second)
	setDefault(&c.GiveUp, 20*time.Second)
	setDefault(&c.Poll, 200*time.Millisecond)
	setDefault(&c.Idle, 30*time.Second)
	setDefault(&c.BanFor, time.Minute)
	setDefault(&c.SpreadFrom, 9)
	setDefault(&c.Logger, slog.Default())
	return c
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}
