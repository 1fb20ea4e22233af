package democmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/builds"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/demo"
	"github.com/raygo/raygo/cmd/raygo/internal/fleet"
	"github.com/raygo/raygo/cmd/raygo/internal/page"
	raygo "github.com/raygo/raygo/sdk"
)

// New returns the command raygo demo.
func New(s *cli.Flags) *cobra.Command {
	top, peers, watch := 10, defaultPeers, false
	cmd := &cobra.Command{
		Use:   "demo [FOLDER]",
		Short: "See it work: index the identifiers of Go's own source, or of a folder, on several peers",
		Long: `Index the identifiers of Go's own source tree, or of the text files in FOLDER, as
a map-reduce.

The demo starts several peers on this machine, each with a share of the CPUs, and
removes them at the end. If --address, $RAYGO_ADDRESS or the default socket leads
to a peer, it uses that cluster instead, unless you pass --peers.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if top < 1 {
				return cli.Usagef("--top %d: must be at least 1", top)
			}
			own := cmd.Flags().Changed("peers")
			switch {
			case peers < 1 || peers > fleet.MaxPeers:
				return cli.Usagef("--peers %d is not between 1 and %d", peers, fleet.MaxPeers)
			case own && s.Address != "":
				return cli.Usagef("--peers and --address conflict: either start new peers or use running ones")
			}
			o, notes := demo.Options{Top: top}, cmd.ErrOrStderr()
			if len(args) > 0 {
				o.Folder = args[0]
			}
			job, err := demo.Prepare(cmd.Context(), o)
			if errors.Is(err, demo.ErrNoSource) {
				return cli.Usage(err)
			}
			if err != nil {
				return err
			}
			fmt.Fprintln(notes, "Indexing", job)
			h, err := demoPeers(cmd.Context(), &s.Place, peers, own, notes)
			if err != nil {
				return interrupted(cmd.Context(), err)
			}
			job.PeersSeeFiles = h.Fleet != nil
			if watch {
				more := *job
				more.Quiet = true
				first := func() error { return runAndPrint(cmd, s, h, job, true) }
				err = watchDemo(cmd.Context(), h, notes, first, &more)
			} else {
				err = runAndPrint(cmd, s, h, job, false)
			}
			return interrupted(cmd.Context(), errors.Join(err, h.Stop()))
		},
	}
	cmd.Flags().IntVar(&top, "top", top, "identifiers to show")
	cmd.Flags().BoolVar(&watch, "dashboard", false,
		"serve the dashboard, print its address, and repeat the work until Ctrl-C")
	cmd.Flags().IntVar(&peers, "peers", peers, "`N` peers to run on this machine, from 1 to 16")
	return cmd
}

// defaultPeers is how many peers the demo runs.
const defaultPeers = 3

// runAndPrint runs the job and prints its result. watched says that the dashboard is served already, so that it is not
// suggested.
func runAndPrint(cmd *cobra.Command, s *cli.Flags, h *cli.Hosted, job *demo.Job, watched bool) error {
	res, err := runDemo(cmd.Context(), h.Address, job)
	if err != nil {
		return err
	}
	return s.Printer(cmd).Value(res, func(w io.Writer) {
		res.Print(w)
		printNext(w, watched)
	})
}

// watchDemo serves the dashboard and calls work once. Then it runs the job more again and again, without printing
// results, until it is interrupted or three runs in a row have failed.
func watchDemo(ctx context.Context, h *cli.Hosted, notes io.Writer, work func() error, more *demo.Job) error {
	p, err := page.Serve(ctx, h.Address, 0)
	if err != nil {
		return err
	}
	fmt.Fprintln(notes, "Watch it:", p.URL)
	if err := work(); err != nil {
		return errors.Join(err, p.Close())
	}
	fmt.Fprintln(notes, "\nThe work repeats until Ctrl-C. Watch it at:", p.URL)
	if h.Fleet != nil {
		peers := h.Fleet.Peers()
		fmt.Fprintf(notes, "  kill -9 %-24d kills one peer; its tasks move to the others\n", peers[len(peers)-1].PID())
	}
	fmt.Fprintf(notes, "  export RAYGO_ADDRESS=%s   for commands in another shell\n", h.Address)
	for failed := 0; ctx.Err() == nil && failed < 3; { // in a row: one may fail with a peer that was killed
		_, err = runDemo(ctx, h.Address, more)
		if err == nil {
			failed = 0
			continue
		}
		failed++
		if ctx.Err() == nil {
			fmt.Fprintln(notes, "One round failed:", err)
		}
	}
	return errors.Join(err, p.Close())
}

// interrupted replaces an error caused by Ctrl-C with a plain message.
func interrupted(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return errors.New("interrupted; everything was cleaned up")
	}
	return err
}

// demoPeers returns the cluster that is running already. If there is none, or if own is set, it starts the given number
// of peers on this machine.
func demoPeers(ctx context.Context, at *cli.Place, peers int, own bool, notes io.Writer) (*cli.Hosted, error) {
	if !own {
		h, err := cli.ServingPeers(ctx, at, notes)
		if h != nil || err != nil {
			return h, err
		}
	}
	began := time.Now()
	f, err := fleet.Start(ctx, fleet.Options{Peers: peers})
	if err != nil {
		return nil, err
	}
	all := f.Peers()
	fmt.Fprintf(notes, "Running %s on this machine; they found each other in %.2f s\n",
		show.Many(len(all), "peers"), time.Since(began).Seconds())
	return &cli.Hosted{Address: all[0].Address, Fleet: f}, nil
}

// runDemo runs the job in a new session, and then asks the cluster where its tasks ran.
func runDemo(ctx context.Context, address string, job *demo.Job) (res *demo.Result, err error) {
	if err := builds.Offer(ctx, address, os.Stderr); err != nil {
		return nil, err
	}
	sctx, session, err := raygo.Init(ctx, raygo.Address(address), raygo.JobName("raygo demo"))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, session.Close()) }()
	before, _, err := moved(ctx, address)
	if err != nil {
		return nil, err
	}
	if res, err = job.Run(sctx); err != nil {
		return nil, err
	}
	res.Job, res.Peer = session.JobID(), session.Peer()
	return res, account(ctx, address, before, res)
}

// printNext suggests commands to try after the demo. watched says that it serves the dashboard.
func printNext(w io.Writer, watched bool) {
	fmt.Fprintln(w, "To try next")
	if !watched {
		fmt.Fprintln(w, "  raygo demo --dashboard           the same, to watch in a browser")
	}
	fmt.Fprintln(w, "  raygo run ./sdk/examples/basics  a program to start from")
}
