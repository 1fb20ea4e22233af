package main

import (
	"context"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	p2ppeer "github.com/libp2p/go-libp2p/core/peer"
	"github.com/spf13/pflag"

	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/hostport"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/node"
)

// This file decides when a peer with --idle-timeout stops by itself. The timeout restarts whenever one of these holds:
//
//   - The peer has work, has had a call since the last poll, or has files that it cannot hand over yet (waitIdle).
//   - The keep-alive condition of --kept-by holds (keepAlive).
//   - The peer has no link to the autoscaler of --scaled-by, and some peer may have work (unattended.go).
//
// When the timeout expires, the peer drains, copies its jobs' files to other peers, and stops.

const (
	// keptByInput is the value of --kept-by that keeps the peer running while stdin is open.
	keptByInput = "stdin"
	// idlePoll is how often the conditions above are checked.
	idlePoll = 250 * time.Millisecond
	// noDrainTimeout stands in for an unlimited timeout. Nobody is waiting for an idle peer to stop, so a task that
	// arrived at the last moment may take as long as it needs.
	noDrainTimeout = 365 * 24 * time.Hour
)

// leaving holds the flags that decide when an idle peer stops by itself. The invariants hold once check has passed.
type leaving struct {
	// idle is how long the peer must be without work before it leaves. 0 means that it never does.
	//
	// Invariant: idle >= 0.
	idle time.Duration
	// keptBy is the keep-alive condition. It has one of four forms:
	//
	//	""           none
	//	keptByInput  stdin is open
	//	host:port    there is a link to whichever peer listens at that address (see mesh.Seat)
	//	a peer ID    there is a link to that peer
	//
	// Invariant: keptBy is empty if idle is 0.
	keptBy string
	// scaledBy is empty, or the ID of the peer whose autoscaler started this one.
	scaledBy string
}

func (l *leaving) flags(fs *pflag.FlagSet) {
	fs.DurationVar(&l.idle, "idle-timeout", 0,
		"drain and exit after this long without a task or a driver (default never)")
	fs.StringVar(&l.keptBy, "kept-by", "",
		"with --idle-timeout, keep running while connected to the peer with this `ID`. Also takes stdin (while stdin "+
			"is open) or host:port (any peer at that address; a peer that is replaced there is declared lost)")
	fs.StringVar(&l.scaledBy, "scaled-by", "",
		"`ID` of the peer of raygo up: also listen at the default socket, keep installed packages, and with "+
			"--idle-timeout keep running while any peer has work and that one is unreachable")
}

func (l *leaving) check() error {
	if _, err := p2ppeer.Decode(l.scaledBy); err != nil && l.scaledBy != "" {
		return usagef("--scaled-by %q is not a peer's ID", l.scaledBy)
	}
	switch {
	case l.idle < 0:
		return usagef("--idle-timeout %v is negative", l.idle)
	case l.keptBy == "":
		return nil
	case l.idle == 0:
		return usagef("--kept-by needs --idle-timeout: without that a peer stays anyway")
	case l.keptBy == keptByInput, l.keptByAddr() != "":
		return nil
	}
	if _, err := p2ppeer.Decode(l.keptBy); err != nil {
		return usagef("--kept-by %q is neither a peer's ID, host:port nor %s", l.keptBy, keptByInput)
	}
	return nil
}

// keptByAddr returns keptBy as a multiaddr, or "" if it is not an address.
func (l *leaving) keptByAddr() string {
	if addr := hostport.Multiaddr(l.keptBy); member.WithoutID(addr) {
		return addr
	}
	return ""
}

// keepAlive returns a function that reports whether the condition of --kept-by holds. For an address, it starts a
// goroutine in dialer, which runs until ctx ends.
func (l *leaving) keepAlive(ctx context.Context, n *node.Node, in io.Reader, dialer *sync.WaitGroup) func() bool {
	if l.keptBy == keptByInput {
		var closed atomic.Bool
		go endWithInput(in, func() { closed.Store(true) }) // a read of stdin cannot be cancelled
		return func() bool { return !closed.Load() || hasWriter(in) }
	}
	if addr := l.keptByAddr(); addr != "" {
		seat := n.Seat(addr)
		dialer.Go(func() { seat.Run(ctx) })
		return seat.IsLinked
	}
	return func() bool { return slices.Contains(n.Linked(), l.keptBy) } // always false if keptBy is empty
}

// run drains and stops the peer when it has been idle for long enough.
func (l *leaving) run(ctx context.Context, n *node.Node, in io.Reader, stop func(), log *slog.Logger) {
	if l.idle == 0 {
		return
	}
	var dialer sync.WaitGroup
	defer dialer.Wait()
	kept := l.keepAlive(ctx, n, in, &dialer)
	unattended := l.unattended(ctx, n)
	if !waitIdle(ctx, l.idle, n.Activity, func() bool { return kept() || unattended() }) {
		return
	}
	log.Info("leaving, because this peer is idle", "for", l.idle)
	if err := n.DrainWithin(ctx, noDrainTimeout); err != nil {
		log.Warn("drain", "err", err)
	}
	for n.Activity().Awaited { // the peers that could take its files have begun to leave too
		if !beat.Sleep(ctx, idlePoll) {
			break
		}
	}
	n.Vacate(ctx)
	stop()
}

// hasWriter reports whether in is a pipe that some process has open for writing. That can be true after the end of
// input, because a new autoscaler opens the stdin of its peer again.
func hasWriter(in io.Reader) bool {
	f, ok := in.(*os.File)
	if !ok {
		return false
	}
	if info, err := f.Stat(); err != nil || info.Mode().Type() != fs.ModeNamedPipe {
		return false
	}
	return !platform.HungUp(f)
}

// waitIdle returns true once the peer has had no work, and kept has been false, for a whole timeout. It returns false
// if ctx ends first.
func waitIdle(ctx context.Context, timeout time.Duration, activity func() node.Activity, kept func() bool) bool {
	tick := time.NewTicker(idlePoll)
	defer tick.Stop()
	for since, calls := time.Now(), 0; time.Since(since) < timeout; {
		select {
		case <-ctx.Done():
			return false
		case <-tick.C:
		}
		a := activity()
		if a.Busy || a.Awaited || a.Calls > calls || kept() {
			since = time.Now()
		}
		calls = a.Calls
	}
	return true
}
