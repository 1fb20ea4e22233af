package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/sdk/ipc"
)

func newRecover(s *shared) *cobra.Command {
	return &cobra.Command{
		Use:   "recover [JOB | names | peers]",
		Short: "Let a detached job continue without peers that are gone for good",
		Long: `A detached job waits while it cannot reach a majority of the peers that keep its log.
Without JOB, list the waiting jobs at this machine's peer, and the peers they miss.

With JOB (the full ID), continue the job from this peer's copy of the log. Entries
that only the missing peers had are lost. Do this at one peer only, and only if the
others will never come back with their data directories. Otherwise the job can end
up with two owners.

A peer that has lost most of the others cannot know whether an actor's name is free.
With "names", it stops counting the peers that it has lost. Do this at each peer
that is left, and only if the others are not running.

Lists name a peer that went without a goodbye as missing, until it is forgotten.
With "peers", they stop that for all that are out of reach now. The other peers learn
it from this one. A peer that comes back counts again.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := s.dial(cmd)
			if err != nil {
				return err
			}
			defer c.Close()
			q, verb := ipc.Query{Op: ipc.QueryRecover}, "waits for"
			if len(args) > 0 {
				q.ID, verb = args[0], "continues without"
			}
			jobs, err := ask.One[[]ipc.WaitingJob](cmd.Context(), c, q)
			if err != nil {
				return err
			}
			return s.printer(cmd).Value(jobs, func(w io.Writer) {
				if q.ID == ipc.RecoverNames && len(jobs) == 1 {
					fmt.Fprintln(w, "Lost peers that no longer count for names:",
						cmp.Or(strings.Join(jobs[0].Peers, ", "), "none"))
					return
				}
				if q.ID == ipc.RecoverPeers && len(jobs) == 1 {
					fmt.Fprintln(w, "Lost peers that lists no longer miss:",
						cmp.Or(strings.Join(jobs[0].Peers, ", "), "none"))
					return
				}
				if len(jobs) == 0 {
					fmt.Fprintln(w, "No job waits at this peer.")
				}
				for _, j := range jobs {
					fmt.Fprintln(w, "job", j.JobID, verb, strings.Join(j.Peers, ", "))
				}
			})
		},
	}
}
