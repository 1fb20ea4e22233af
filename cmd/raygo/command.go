package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/completion"
	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/node"
)

const longHelp = `raygo runs programs on a cluster and shows what their tasks do.

Commands find the peer by --address, else $RAYGO_ADDRESS, else the default socket
of raygo-peer, else in the cluster that this machine has joined. 'raygo run' and
'raygo demo' start their own peers if there is none. --address local leaves that
cluster out.

An address is unix:///PATH, or the multiaddr of a remote peer. To reach a peer on
another machine you must be a member of its cluster: pass --cluster-key, or pass
--join with an invite or a token once.

Exit codes: 0 done, 1 failed, 2 bad usage, 3 no peer answers.`

const helpExamples = `  raygo demo                        # see it work, with nothing set up
  raygo run ./cmd/mine --input x    # build a program and run it as the driver

  raygo dashboard                   # in a browser: what runs where, what waits, what failed
  raygo status
  raygo list tasks --filter state=FAILED --detail
  raygo summary tasks
  raygo explain TASK                # why it is where it is, or why it waits
  raygo logs JOB -f
  raygo timeline -o trace.json      # for chrome://tracing or ui.perfetto.dev`

// shared are the flags that all commands take.
type shared struct {
	place
	format string
}

func (s *shared) printer(cmd *cobra.Command) show.Printer {
	return show.Printer{Out: cmd.OutOrStdout(), Notes: cmd.ErrOrStderr(), Format: s.format}
}

// dial connects to the peer. For a remote peer it starts a bridge, which stops when the client is
// closed.
func (s *shared) dial(cmd *cobra.Command) (*ask.Client, error) {
	return s.connect(cmd.Context())
}

// newCommand returns the root command. started reports whether its flags and arguments were
// accepted.
func newCommand(out, errOut io.Writer) (root *cobra.Command, started func() bool) {
	s := &shared{format: show.Table}
	ran := false
	root = &cobra.Command{
		Use:               "raygo",
		Short:             "Run Go and Python programs on a cluster, and see what they do",
		Long:              longHelp,
		Example:           helpExamples,
		Version:           node.Version,
		SilenceUsage:      true,
		SilenceErrors:     true,
		DisableAutoGenTag: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if !slices.Contains(show.Formats, s.format) {
				return fmt.Errorf("--format %q is not one of %s", s.format, strings.Join(show.Formats, ", "))
			}
			ran = true
			s.warnOfUnused(cmd)
			return nil
		},
	}
	root.SetOut(out)
	root.SetErr(errOut)
	root.SetVersionTemplate(node.VersionText("raygo"))
	root.PersistentFlags().StringVar(&s.address, "address", "",
		"`ADDRESS` of the peer, as unix:///PATH, host:port or a multiaddr "+
			"(default $RAYGO_ADDRESS, else the default socket)")
	root.PersistentFlags().StringVar(&s.clusterKey, "cluster-key", "",
		"`FILE` of the cluster's key, to reach a remote peer (default $RAYGO_CLUSTER_KEY)")
	root.PersistentFlags().StringVar(&s.join, "join", "",
		"join a cluster with `INVITE` or a token; the membership is kept (default $RAYGO_JOIN)")
	root.PersistentFlags().StringVar(&s.joinFile, "join-file", "",
		"`FILE` that has the invite or token (default $RAYGO_JOIN_FILE)")
	root.PersistentFlags().StringVar(&s.format, "format", s.format, "output `FORMAT`: table, json or yaml")
	_ = root.RegisterFlagCompletionFunc("format",
		cobra.FixedCompletions(show.Formats, cobra.ShellCompDirectiveNoFileComp))
	root.AddGroup(&cobra.Group{ID: "work", Title: "Work:"}, &cobra.Group{ID: "look", Title: "Look:"},
		&cobra.Group{ID: "act", Title: "Act:"})
	group := func(id string, cmds ...*cobra.Command) {
		for _, c := range cmds {
			c.GroupID = id
			root.AddCommand(c)
		}
	}
	group("work", newDemo(s), newRun(s), newSubmit(s), newWait(s), newFetch(s),
		newExec(s), newBench(s), newVet())
	group("look", newStatus(s), newDashboard(s), newReport(s), newTop(s), newSummary(s), newList(s), newGet(s),
		newExplain(s), newLogs(s), newStack(s), newTimeline(s), newMemory(s), newMetrics(s))
	group("act", newCancel(s), newRecover(s), newReplay(s), newDebug(s), newCluster(s), newUp(s), newDown(s))
	root.AddCommand(completion.Command(root), &cobra.Command{
		Use:   "version",
		Short: "Print the version, the commit, and the versions of protocols and formats",
		Args:  cobra.NoArgs,
		Run:   func(cmd *cobra.Command, _ []string) { fmt.Fprint(cmd.OutOrStdout(), node.VersionText("raygo")) },
	})
	return root, func() bool { return ran }
}

// subcommandNeeded is the RunE of a command that only groups others.
func subcommandNeeded(cmd *cobra.Command, args []string) error {
	var names []string
	for _, c := range cmd.Commands() {
		names = append(names, c.Name())
	}
	if len(args) > 0 {
		return usagef("unknown %q: raygo %s takes one of %s", args[0], cmd.Name(), strings.Join(names, ", "))
	}
	return usagef("raygo %s takes one of %s", cmd.Name(), strings.Join(names, ", "))
}
