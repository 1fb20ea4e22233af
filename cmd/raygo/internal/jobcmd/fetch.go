package jobcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/results"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
)

// fetching holds the flags of raygo fetch.
type fetching struct {
	finder
	output          string
	list, overwrite bool
}

// fetched is what raygo fetch prints as JSON.
type fetched struct {
	ipc.Manifest
	// Conflicts are the names under which peers wrote different contents.
	Conflicts []string `json:"conflicts,omitempty"`
	// Unreached says which files were not fetched, and Doubts which may be missing too.
	Unreached []string `json:"unreached,omitempty"`
	Doubts    []string `json:"doubts,omitempty"`
}

// Fetch returns the command raygo fetch.
func Fetch(s *cli.Flags) *cobra.Command {
	f := &fetching{finder: finder{flags: s}}
	cmd := &cobra.Command{
		Use:   "fetch [JOB [PATH]...]",
		Short: "Copy the files that a job has written to this machine",
		Long: `Copy the files that a job's program and tasks have written or changed in their folders,
from all its peers, also while it runs. A PATH is a file, a directory or a pattern,
relative to those folders; the default is all. The default JOB is your latest.

If peers wrote different files under one name, the newest keeps the name, and the others
are saved as NAME.from-PEER. A local file that differs is replaced only with --overwrite.
If files are unreachable or may be cut short, the exit code is 1 after copying.`,
		Example: `  raygo fetch 4f1b… -o results model.pt 'plots/*.png'`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				c, job, err := s.DialJob(cmd, nil)
				if err != nil {
					return err
				}
				_ = c.Close()
				args = []string{job}
			}
			return f.with(cmd, args[:1], func(kept *results.Kept) error {
				return f.fetch(cmd, kept, args[0], args[1:])
			})
		},
	}
	cmd.Flags().StringVarP(&f.output, "output", "o", "", "write the files into `DIR` (default the current directory)")
	cmd.Flags().BoolVar(&f.list, "list", false, "only list the files")
	cmd.Flags().BoolVar(&f.overwrite, "overwrite", false, "replace files that have other content")
	f.addFlags(cmd)
	return cmd
}

func (f *fetching) fetch(cmd *cobra.Command, kept *results.Kept, job string, paths []string) error {
	ctx, notes := cmd.Context(), cmd.ErrOrStderr()
	view := kept.Look(ctx)
	note(notes, "", view.Doubts)
	if len(kept.Folders) == 0 {
		return fmt.Errorf("no peer that answers has files of job %s: it has written none in its folders so far, "+
			"or they have expired", job)
	}
	chosen, unmatched := results.Select(view, paths)
	if len(unmatched) > 0 {
		note(notes, "not reached: ", view.Gaps)
		return fmt.Errorf("job %s has left no file %s; 'raygo fetch --list %[1]s' names its files", job, unmatched[0])
	}
	if err := f.bring(ctx, kept, chosen, notes); err != nil {
		return err
	}
	report := reportOf(kept, view, chosen, notes)
	noteEnd(notes, &report.Manifest)
	note(notes, "not reached: ", report.Unreached)
	err := f.flags.Printer(cmd).Value(report, func(w io.Writer) { printFiles(w, report.Files) })
	gapsMatter := len(paths) == 0 && !f.list
	if err == nil && (len(report.Unreached) > len(view.Gaps) || (gapsMatter && len(view.Gaps) > 0)) {
		return errors.New("some files were not fetched: repeat the command when their peers are reachable")
	}
	if err == nil && !f.list && slices.ContainsFunc(chosen, (*results.Choice).MayBeSpoilt) {
		return errors.New("a power cut may have spoilt some of these files: check them before you use them")
	}
	return err
}

// bring downloads the files. For a list it only learns their hashes, if those are printed.
func (f *fetching) bring(ctx context.Context, kept *results.Kept, chosen []*results.Choice, notes io.Writer) error {
	if f.list {
		for _, c := range chosen {
			if f.flags.Format != show.Table {
				c.SHA256, _ = c.From.Source.Hash(ctx, c.FileEntry) // a file that changes has none
			}
		}
		return nil
	}
	progress := &results.Progress{To: notes, Terminal: cli.IsTerminal(notes)}
	err := kept.Save(ctx, chosen, cmp.Or(f.output, "."), f.overwrite, progress)
	if errors.Is(err, os.ErrExist) {
		return fmt.Errorf("%w; choose another directory with -o, or add --overwrite", err)
	}
	return err
}

// reportOf sorts the files by what became of them, and tells the user of conflicts.
func reportOf(kept *results.Kept, view *jobdir.View, chosen []*results.Choice, notes io.Writer) *fetched {
	report := &fetched{Unreached: slices.Clone(view.Gaps), Doubts: view.Doubts}
	if end := kept.End(); end != nil {
		report.Manifest = *end
	}
	report.Files = []ipc.JobFile{}
	var conflicts []string
	for _, c := range chosen {
		switch {
		case errors.Is(c.Err, jobdir.ErrDeleted) && c.From.Open:
		case errors.Is(c.Err, results.ErrLinkLeaves), errors.Is(c.Err, results.ErrMayBeEmptied):
			report.Omitted = append(report.Omitted, fmt.Sprintf("%q: %v", c.To, c.Err))
		case c.Err != nil:
			report.Unreached = append(report.Unreached, fmt.Sprintf("%q in %s: %v", c.To, c.From.Held, c.Err))
		default:
			report.Files = append(report.Files, ipc.JobFile{
				Name: c.To, Size: c.Size, SHA256: c.SHA256, Executable: c.Executable,
				Modified: time.Unix(0, c.Modified),
			})
		}
		if c.Rival != "" {
			report.Conflicts = append(report.Conflicts, c.Rival)
			conflicts = append(conflicts, fmt.Sprintf("%q was written differently in two places: it is the later one, "+
				"from %s, and %q is from %s", c.Rival, view.Files[c.Rival][0].In.Written, c.To, c.From.Written))
		}
	}
	report.Conflicts = slices.Compact(report.Conflicts)
	note(notes, "conflict: ", conflicts)
	return report
}

func printFiles(w io.Writer, files []ipc.JobFile) {
	for _, f := range files {
		fmt.Fprintf(w, "%10s  %s\n", show.Bytes(f.Size), strings.Map(show.Printable, f.Name))
	}
	if len(files) == 0 {
		fmt.Fprintln(w, "no files")
	}
}

// maxNotes is how many notes of one kind are printed. JSON has all.
const maxNotes = 20

func note(notes io.Writer, kind string, texts []string) {
	for _, text := range texts[:min(len(texts), maxNotes)] {
		fmt.Fprintf(notes, "raygo: %s%s\n", kind, strings.Map(show.Printable, text))
	}
	if len(texts) > maxNotes {
		fmt.Fprintf(notes, "raygo: %sand %d more\n", kind, len(texts)-maxNotes)
	}
}

// noteEnd tells the user which of a program's files are not among those that are fetched.
func noteEnd(notes io.Writer, m *ipc.Manifest) {
	note(notes, "left out: ", m.Omitted)
	if m.InPlace != "" {
		fmt.Fprintf(notes, "raygo: the program ran in %s at peer %s, and what it wrote is there\n", m.InPlace,
			m.Job.PeerID)
	}
}

// Bounds of what raygo wait says of a job's files.
const (
	namedFiles = 5
	lookWait   = 5 * time.Second
)

// noteResults tells the user which files an ended job has left, and where. It prints nothing if the query
// fails, since raygo fetch will report that.
func noteResults(ctx context.Context, c *ask.Client, notes io.Writer, id string) {
	kept, _ := results.Find(ctx, c, id)
	if end := kept.End(); end != nil {
		noteEnd(notes, end)
	}
	ctx, cancel := context.WithTimeout(ctx, lookWait)
	defer cancel()
	view := kept.Look(ctx)
	names := slices.Sorted(maps.Keys(view.Files))
	if more := len(names) - namedFiles; more > 0 {
		names = append(names[:namedFiles], fmt.Sprintf("and %d more", more))
	}
	if ctx.Err() == nil { // otherwise the list is cut short
		note(notes, "not reached: ", view.Gaps)
		if len(names) > 0 {
			note(notes, "the program wrote ", []string{strings.Join(names, ", ")})
		}
	}
	if text := jobdir.Note(kept.Folders); text != "" {
		fmt.Fprintln(notes, "raygo:", text)
	}
}
