package main

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/completion"
	"github.com/raygo/raygo/node"
)

const longHelp = `raygo-peer runs the tasks of raygo programs on this machine: it starts worker
processes of the program's own binary, keeps objects in shared memory, and
answers queries from the raygo command.

Without flags it uses all cores and your own data directory and socket, and cannot
be reached from other machines. When it is ready it prints one line of JSON on
stdout (wrapped here):

  {"ready":true,"id":"12D3…","addrs":["/ip4/127.0.0.1/tcp/4001/p2p/12D3…"],
   "socket":"/run/user/1000/raygo/peer.sock","http":"127.0.0.1:7421"}

To join your peers on one machine, pass one of those addresses to --bootstrap.
Peers on several machines need a cluster key: see 'raygo cluster'.

The log goes to stderr. SIGTERM or Ctrl-C lets running tasks end (--drain-timeout)
and stops; a second signal stops at once.

Every flag has a variable (RAYGO_NUM_CPUS for --num-cpus) and a key in the YAML
file of --config (num-cpus). Flags override variables, which override the file.

With OTEL_EXPORTER_OTLP_ENDPOINT the peer reports tasks as OpenTelemetry spans.`

const helpExamples = `  # two CPUs, 2 GiB of objects, and a custom resource that tasks can ask for
  raygo-peer --num-cpus 2 --object-store-memory 2GiB --resources licence=1

  # the same from a file
  printf 'num-cpus: 2\nobject-store-memory: 2GiB\nresources: {licence: 1}\n' > peer.yaml
  raygo-peer --config peer.yaml

  # a second peer on this machine, with a directory and a socket of its own
  raygo-peer --data-dir /tmp/two --socket /tmp/two.sock --bootstrap /ip4/127.0.0.1/tcp/4001/p2p/12D3…

  # check this machine's setup
  raygo-peer doctor`

// newCommand returns the root command. started reports whether its flags and arguments were
// accepted.
func newCommand(in io.Reader, out, errOut io.Writer) (cmd *cobra.Command, started func() bool) {
	s := newSettings()
	ran := false
	cmd = &cobra.Command{
		Use:               "raygo-peer",
		Short:             "Run the tasks of raygo programs on this machine",
		Long:              longHelp,
		Example:           helpExamples,
		Version:           node.Version,
		Args:              cobra.NoArgs,
		SilenceUsage:      true,
		SilenceErrors:     true,
		PersistentPreRun:  func(*cobra.Command, []string) { ran = true },
		DisableAutoGenTag: true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := fillIn(cmd.Flags(), os.LookupEnv); err != nil {
				return err
			}
			cfg, err := s.configuration(errOut)
			if err != nil {
				return err
			}
			return serve(cmd.Context(), cfg, s.leave, in, out)
		},
	}
	cmd.SetOut(out)
	cmd.SetErr(errOut)
	cmd.SetVersionTemplate(node.VersionText("raygo-peer"))
	s.flags(cmd.Flags())
	cmd.AddCommand(newDoctor(), completion.Command(cmd), &cobra.Command{
		Use:   "version",
		Short: "Print the version, the commit, and the versions of protocols and formats",
		Args:  cobra.NoArgs,
		Run:   func(cmd *cobra.Command, _ []string) { fmt.Fprint(cmd.OutOrStdout(), node.VersionText("raygo-peer")) },
	})
	return cmd, func() bool { return ran }
}
