package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"github.com/go-logr/logr"
	"go.opentelemetry.io/otel"

	"github.com/raygo/raygo/internal/dashboard"
	"github.com/raygo/raygo/internal/hangup"
	"github.com/raygo/raygo/internal/process/cgroup"
	"github.com/raygo/raygo/internal/process/procs"
	"github.com/raygo/raygo/node"
)

// serve runs a peer until it is told to stop and everything it started has
// ended.
func serve(ctx context.Context, cfg node.Config, leave leaving, in io.Reader, out io.Writer) error {
	// Catch signals before starting anything, so that an early signal leaves nothing behind.
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, hangup.And(syscall.SIGINT, syscall.SIGTERM)...)
	defer signal.Stop(signals)

	// The exporter of spans reads its variables again, and would complain in plain lines that quote the headers.
	otel.SetLogger(logr.Discard())
	cfg.GiveUp = cfg.Private
	if !cfg.Private && !cfg.Client { // a private peer stays in its program's cgroup
		var err error
		if cfg.Groups, err = cgroup.Take("/"); err != nil {
			cfg.Logger.Debug("memory limits of tasks are not enforced; see raygo-peer doctor", "err", err)
		}
	}
	cfg.Page = func(n *node.Node) http.Handler {
		return dashboard.New(n, dashboard.Options{Version: node.Version, Peer: n.ID(), CanCancel: !n.Reads()})
	}
	n, err := node.New(cfg)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if cfg.Private {
		// Nothing waits for this goroutine, because a read of stdin cannot be cancelled.
		go endWithInput(in, stop)
	}
	var beside sync.WaitGroup
	beside.Go(func() { leave.run(ctx, n, in, stop, cfg.Logger) })
	timeUp := make(chan struct{})
	if a := slurmAllocation(); a != nil && !cfg.Private && !cfg.Client { // those have nobody to hand over to
		beside.Go(func() {
			if a.awaitEnd(ctx, cfg.DrainTimeout, cfg.Logger) {
				close(timeUp)
			}
		})
	}
	beside.Go(func() { stopOnSignal(ctx, n, signals, timeUp, stop, cfg.Logger) })
	beside.Go(func() { reapOrphans(ctx) })
	beside.Go(func() { procs.Adapt(ctx) })
	err = n.Run(ctx, func(r node.Ready) { announce(out, r, cfg.Logger, stop) })
	stop()
	beside.Wait()
	return err
}

// announce prints the line of JSON that tells the parent process that the peer is ready. If that fails, it stops the
// peer.
func announce(out io.Writer, r node.Ready, log *slog.Logger, stop func()) {
	if r.Addrs == nil {
		r.Addrs = []string{}
	}
	line, err := json.Marshal(r)
	if err == nil {
		_, err = fmt.Fprintf(out, "%s\n", line)
	}
	if err != nil {
		log.Error("cannot print the ready line; stopping", "err", err)
		stop()
	}
}

// stopOnSignal drains at the first signal or when the time is up, and stops at the next signal or when
// the drain is over. After that signals have their usual effect.
func stopOnSignal(
	ctx context.Context, n *node.Node, signals chan os.Signal, timeUp <-chan struct{}, stop func(), log *slog.Logger,
) {
	defer stop()
	select {
	case <-ctx.Done():
		return
	case s := <-signals:
		log.Info("draining; a second signal stops at once", "signal", s.String())
	case <-timeUp:
		log.Info("draining, because the Slurm allocation is about to end")
	}
	drained := make(chan struct{})
	var drain sync.WaitGroup
	drain.Go(func() {
		defer close(drained)
		if err := n.Drain(ctx); err != nil && ctx.Err() == nil {
			log.Warn("drain", "err", err)
		}
		n.Vacate(ctx)
	})
	defer drain.Wait()
	select {
	case <-ctx.Done():
	case <-drained:
	case s := <-signals:
		log.Info("stopping at once", "signal", s.String())
		signal.Stop(signals)
	}
	stop()
}

// endWithInput calls stop when in ends. For stdin, that means that the process which started this peer has closed it or
// is gone.
func endWithInput(in io.Reader, stop func()) {
	_, _ = io.Copy(io.Discard, in)
	stop()
}
