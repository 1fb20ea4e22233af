package runcmd

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/up"
)

// inStep calls run, but only once for a whole Slurm job step. If srun has started several copies of
// this command and no peer is named, one copy on each node runs a peer, and these form a cluster.
// The very first copy calls run with that cluster, and the others wait for its end.
func inStep(ctx context.Context, s *cli.Flags, notes io.Writer, run func() error) error {
	step := up.FindStep(os.Getenv)
	named := s.Place != cli.Place{} ||
		os.Getenv(ask.Variable)+os.Getenv(cli.JoinVariable)+os.Getenv(cli.JoinFileVariable) != ""
	switch {
	case step == nil || named:
		return run()
	case !step.FirstOnNode:
		step.Idle(ctx)
		return nil
	}
	if step.Tasks > step.Nodes {
		surplus, err := step.HoldSurplus()
		if err != nil {
			fmt.Fprintln(notes, "raygo: this node's other tasks will end early, so give srun --wait 0:", err)
		} else {
			defer surplus.Close()
		}
	}
	if !step.First {
		return step.Follow(ctx)
	}
	if step.Tasks > step.Nodes {
		fmt.Fprintln(notes, "raygo: one task on each node runs a peer, which Slurm may bind to that task's CPUs: "+
			"ask for --ntasks-per-node 1 --cpus-per-task N")
	}
	return step.Lead(ctx, notes, func(address string) error {
		s.Address = address
		return run()
	})
}
