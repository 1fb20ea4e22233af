package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/completion"
	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/benchcmd"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/clustercmd"
	"github.com/raygo/raygo/cmd/raygo/internal/debugcmd"
	"github.com/raygo/raygo/cmd/raygo/internal/democmd"
	"github.com/raygo/raygo/cmd/raygo/internal/execcmd"
	"github.com/raygo/raygo/cmd/raygo/internal/jobcmd"
	"github.com/raygo/raygo/cmd/raygo/internal/lookcmd"
	"github.com/raygo/raygo/cmd/raygo/internal/runcmd"
	"github.com/raygo/raygo/cmd/raygo/internal/upcmd"
	"github.com/raygo/raygo/node"
)

const longHelp = `raygo runs programs on a cluster and shows what their tasks do.

Commands find the peer by --address, else $RAYGO_ADDRESS, else the default socket
of raygo-peer, else in the cluster that this machine has joined. 'raygo run' and
'raygo demo' start their own peers if there is none. --address local ignores the
cluster that this machine has joined. Without an address, commands also find the
private peers of your programs, and the history that these leave when they end.

A JOB is an ID, a unique beginning of one, or a name such as train.py, which stands
for your latest job of that name. A command that needs a job defaults to your latest.

An address is unix:///PATH, or the multiaddr of a remote peer. To reach a peer on
another machine you must be a member of its cluster: pass --cluster-key, or pass
--join with an invite or a token once.

Exit codes: 0 done, 1 failed, 2 bad usage, 3 no peer answers.`

const helpExamples = `  raygo demo                        # see it work, with nothing set up
  raygo run ./cmd/mine --input x    # build a program and run it as the driver

  raygo dashboard                   # in a browser: what runs where, what waits, what failed
  raygo status
  raygo list tasks --filter state=FAILED --detail
  raygo explain                     # why your latest job failed, and where its time went
  raygo explain TASK                # why it is where it is, or why it waits
  raygo logs JOB -f`

// newCommand returns the root command. started reports whether its flags and arguments were
// accepted.
func newCommand(out, errOut io.Writer) (root *cobra.Command, started func() bool) {
	s := &cli.Flags{Format: show.Table}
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
			if !slices.Contains(show.Formats, s.Format) {
				return fmt.Errorf("--format %q is not one of %s", s.Format, strings.Join(show.Formats, ", "))
			}
			ran = true
			warnOfUnused(cmd, s)
			return nil
		},
	}
	root.SetOut(out)
	root.SetErr(errOut)
	root.SetVersionTemplate(node.VersionText("raygo"))
	root.PersistentFlags().StringVar(&s.Address, "address", "",
		"`ADDRESS` of the peer, as unix:///PATH, host:port or a multiaddr "+
			"(default $RAYGO_ADDRESS, else the default socket)")
	root.PersistentFlags().StringVar(&s.ClusterKey, "cluster-key", "",
		"`FILE` with the cluster key, to reach a remote peer (default $RAYGO_CLUSTER_KEY)")
	root.PersistentFlags().StringVar(&s.Join, "join", "",
		"join a cluster with `INVITE` or a token; the membership is kept (default $RAYGO_JOIN)")
	root.PersistentFlags().StringVar(&s.JoinFile, "join-file", "",
		"`FILE` that has the invite or token (default $RAYGO_JOIN_FILE)")
	root.PersistentFlags().StringVar(&s.Format, "format", s.Format, "output `FORMAT`: table, json or yaml")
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
	group("work",
		democmd.New(s), runcmd.Run(s), runcmd.Submit(s), jobcmd.Wait(s),
		jobcmd.Fetch(s), jobcmd.Files(s), execcmd.New(s), benchcmd.New(s), runcmd.Vet())
	group("look",
		lookcmd.Status(s), lookcmd.Dashboard(s), lookcmd.Report(s), lookcmd.Top(s),
		lookcmd.Summary(s), lookcmd.List(s), lookcmd.Get(s), lookcmd.Explain(s),
		lookcmd.Logs(s), debugcmd.Stack(s), debugcmd.JobProfile(s), lookcmd.Timeline(s), lookcmd.Memory(s),
		debugcmd.Metrics(s), lookcmd.Ready(s))
	group("act",
		jobcmd.Cancel(s), jobcmd.Recover(s), jobcmd.Cache(s), debugcmd.Replay(s), debugcmd.Debug(s),
		clustercmd.New(s), clustercmd.Drain(s), upcmd.Up(s), upcmd.Down(s))
	root.AddCommand(completion.Command(root), &cobra.Command{
		Use:   "version",
		Short: "Print the version, the commit, and the versions of protocols and formats",
		Args:  cobra.NoArgs,
		Run:   func(cmd *cobra.Command, _ []string) { fmt.Fprint(cmd.OutOrStdout(), node.VersionText("raygo")) },
	})
	return root, func() bool { return ran }
}
