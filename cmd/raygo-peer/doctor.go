package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/process/machine"
	"github.com/raygo/raygo/internal/process/python"
	"github.com/raygo/raygo/node"
)

func newDoctor() *cobra.Command {
	format, s := show.Table, newSettings()
	peerFlags := pflag.NewFlagSet("raygo-peer", pflag.ContinueOnError)
	s.flags(peerFlags)
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check this machine's setup, and say how to fix what is missing",
		Long: `Check this machine's cores, GPUs, shared memory, control groups, Landlock, user
namespaces, ports and clock, and print which isolation tier tasks get. If a peer
runs here, also check whether other machines can reach it.

It reads the peer's variables and config file as the peer does. A mistake in them
is an error, with exit code 2.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			p := show.Printer{Out: cmd.OutOrStdout(), Notes: cmd.ErrOrStderr(), Format: format}
			if err := fillIn(peerFlags, os.LookupEnv); err != nil {
				return err
			}
			cfg, err := s.configuration(io.Discard)
			if err != nil {
				return err
			}
			if err := checkFiles(&cfg); err != nil {
				return usageError{err}
			}
			dirs, err := cfg.Dirs()
			if err != nil {
				return err
			}
			socket := cmp.Or(cfg.Socket, ipc.DefaultSocket())
			ctx := cmd.Context()
			findings := slices.Concat(
				machine.DoctorFor(ctx, dirs...), reachability(ctx, socket), membership(ctx, socket, cfg.DataDir))
			return p.Value(findings, func(w io.Writer) { printFindings(w, findings) })
		},
	}
	cmd.Flags().Var(oneOf{&format, show.Formats}, "format", "output format")
	for _, name := range []string{"config", "data-dir", "spill-dir", "socket"} {
		cmd.Flags().AddFlag(peerFlags.Lookup(name))
	}
	return cmd
}

// checkFiles reads the files that the settings name, which the peer does only when it starts.
func checkFiles(cfg *node.Config) error {
	if cfg.ClusterKeyFile != "" {
		if _, _, err := member.LoadGivenAuthority(cfg.ClusterKeyFile); err != nil {
			return err
		}
	}
	for _, path := range cfg.Pythons {
		if _, err := python.Look(path); err != nil {
			return fmt.Errorf("--python: %w", err)
		}
	}
	_, err := node.JoinText(cfg.Join, cfg.JoinFile)
	return err
}

// printFindings prints the findings as a table, then what each isolation tier means, and then the advice for each
// problem.
func printFindings(w io.Writer, findings []machine.Finding) {
	lacks := 0
	show.Rows(w, findings, []show.Column[machine.Finding]{
		{Head: "", Cell: func(f machine.Finding) string {
			if f.OK {
				return "ok"
			}
			lacks++
			return "LACKS"
		}},
		{Head: "what", Cell: func(f machine.Finding) string { return f.Name }},
		{Head: "here", Cell: func(f machine.Finding) string { return f.Value }},
	}, false)
	fmt.Fprintf(w, "\nWhat a task can do, by isolation tier (--isolation):\n")
	for _, tier := range machine.Tiers() {
		fmt.Fprintf(w, "  %-14s %s\n", tier, tier.Means())
	}
	fmt.Fprintln(w, "Below the tier user, a task can read another peer's --data-dir, and key files that its own peer\n"+
		"was not given. Keep them inside the default data directory, which is hidden.")
	if lacks == 0 {
		fmt.Fprintln(w, "\nNo problems found.")
		return
	}
	fmt.Fprintf(w, "\nWhat to do (only membership is required; the rest makes raygo faster or stricter):\n")
	for _, f := range findings {
		if !f.OK && f.Advice != "" {
			fmt.Fprintf(w, "  %s: %s\n", f.Name, f.Advice)
		}
	}
}
