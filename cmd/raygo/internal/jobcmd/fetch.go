package jobcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/cmd/raygo/internal/results"
	"github.com/raygo/raygo/sdk/ipc"
)

// Fetch returns the command raygo fetch.
func Fetch(s *cli.Flags) *cobra.Command {
	dir, list, overwrite := "", false, false
	cmd := &cobra.Command{
		Use:   "fetch JOB [PATH]...",
		Short: "Copy the files that a submitted program has written to this machine",
		Long: `Copy the files that a submitted program has written or changed in its folder. A PATH
is a file, a directory or a pattern, relative to that folder; the default is all.

The files are kept when the program ends, also if it fails or is cancelled: up to
1 GiB in 10,000 files, the smallest first. A peer keeps 4 GiB of all jobs, and drops
the oldest. A file of yours with other content is replaced only with --overwrite.`,
		Example: "  raygo fetch 4f1b…\n  raygo fetch 4f1b… -o results model.pt 'plots/*.png'",
		Args:    cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := s.Dial(cmd)
			if err != nil {
				return err
			}
			defer c.Close()
			kept, err := findResults(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			noteOmitted(cmd.ErrOrStderr(), kept.Manifest)
			chosen := *kept.Manifest
			if chosen.Files, err = kept.Select(args[1:]); err != nil {
				return err
			}
			if !list {
				err = kept.Save(cmd.Context(), chosen.Files, cmp.Or(dir, "."), overwrite)
			}
			if errors.Is(err, os.ErrExist) {
				err = fmt.Errorf("%w; choose another directory with -o, or add --overwrite", err)
			}
			if err != nil {
				return err
			}
			return s.Printer(cmd).Value(&chosen, func(w io.Writer) { printFiles(w, chosen.Files) })
		},
	}
	cmd.Flags().StringVarP(&dir, "output", "o", "", "write the files into `DIR` (default the current directory)")
	cmd.Flags().BoolVar(&list, "list", false, "only list the files")
	cmd.Flags().BoolVar(&overwrite, "overwrite", false, "replace files that have other content")
	return cmd
}

// findResults finds the files of the job whose ID begins with prefix. It is an error if no peer
// that answers keeps any record of them.
func findResults(ctx context.Context, c *ask.Client, prefix string) (*results.Kept, error) {
	id, err := ids.Resolve(ctx, c, prefix, ids.Jobs)
	if err != nil {
		return nil, err
	}
	kept, err := results.Find(ctx, c, id)
	if err == nil && kept == nil {
		err = fmt.Errorf("no peer that answers has files of job %s: they are kept when a submitted program ends, "+
			"so see 'raygo wait %[1]s'", id)
	}
	return kept, err
}

func printFiles(w io.Writer, files []ipc.JobFile) {
	for _, f := range files {
		fmt.Fprintf(w, "%10s  %s\n", show.Bytes(f.Size), f.Name)
	}
	if len(files) == 0 {
		fmt.Fprintln(w, "no files")
	}
}

// noteOmitted tells the user which of a job's files the cluster did not keep.
func noteOmitted(notes io.Writer, m *ipc.Manifest) {
	for _, omitted := range m.Omitted {
		fmt.Fprintln(notes, "raygo: not kept:", omitted)
	}
	if m.InPlace != "" {
		fmt.Fprintf(notes, "raygo: the program ran in %s at peer %s, and what it wrote is there\n", m.InPlace,
			m.Job.PeerID)
	}
}

// namedFiles is the most files of a job that raygo wait lists by name.
const namedFiles = 5

// noteResults tells the user which files an ended job has left. It prints nothing if the query
// fails, since raygo fetch will report that.
func noteResults(ctx context.Context, c *ask.Client, notes io.Writer, id string) {
	kept, _ := results.Find(ctx, c, id)
	if kept == nil {
		return
	}
	noteOmitted(notes, kept.Manifest)
	var names []string
	for _, f := range kept.Files[:min(len(kept.Files), namedFiles)] {
		names = append(names, f.Name)
	}
	if len(kept.Files) > namedFiles {
		names = append(names, fmt.Sprintf("and %d more", len(kept.Files)-namedFiles))
	}
	if len(names) > 0 {
		fmt.Fprintf(notes, "raygo: the program wrote %s; to copy them here: raygo fetch %s\n",
			strings.Join(names, ", "), id)
	}
}
