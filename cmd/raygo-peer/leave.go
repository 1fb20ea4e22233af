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

const (
	// keptByInput is the value of --kept-by that stands for the process that holds stdin open.
	keptByInput = "stdin"
	// idlePoll is how often a peer with --idle-timeout looks whether it has work.
	idlePoll = 250 * time.Millisecond
	// untilDone is the timeout of an idle peer's drain.
	untilDone = 365 * 24 * time.Hour
)

// leaving holds the flags that decide when an idle peer stops by itself.
type leaving struct {
	// idle is how long the peer must be without work before it leaves. 0 means that it never does.
	idle time.Duration
	// keptBy is the ID of a peer, the host:port of a mesh.Seat, or keptByInput. This peer stays while it has a link to
	// that one, or while stdin is open.
	keptBy string
	// scaledBy is the ID of the peer of the autoscaler that started this one. While there is no link to it, this peer
	// stays as long as any peer has work.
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
	case l.keptBy == keptByInput, l.seat() != "":
		return nil
	}
	if _, err := p2ppeer.Decode(l.keptBy); err != nil {
		return usagef("--kept-by %q is neither a peer's ID, host:port nor %s", l.keptBy, keptByInput)
	}
	return nil
}

// seat returns the multiaddr that keptBy stands for, or "" if that is no address.
func (l *leaving) seat() string {
	if addr := hostport.Multiaddr(l.keptBy); member.WithoutID(addr) {
		return addr
	}
	return ""
}

// run drains and stops the peer when it has been idle for long enough.
func (l *leaving) run(ctx context.Context, n *node.Node, in io.Reader, stop func(), log *slog.Logger) {
	if l.idle == 0 {
		return
	}
	kept := func() bool { return slices.Contains(n.Linked(), l.keptBy) }
	if l.keptBy == keptByInput {
		var closed atomic.Bool
		go endWithInput(in, func() { closed.Store(true) }) // a read of stdin cannot be cancelled
		kept = func() bool { return !closed.Load() || hasWriter(in) }
	}
	if addr := l.seat(); addr != "" {
		seat := n.Seat(addr)
		kept = seat.IsLinked
		var following sync.WaitGroup
		following.Go(func() { seat.Run(ctx) })
		defer following.Wait()
	}
	unattended := l.unattended(ctx, n)
	if !waitIdle(ctx, l.idle, n.Activity, func() bool { return kept() || unattended() }) {
		return
	}
	log.Info("leaving, because this peer is idle", "for", l.idle)
	// Nobody is in a hurry, so a task that came at the last moment may take as long as it needs.
	if err := n.DrainWithin(ctx, untilDone); err != nil {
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
