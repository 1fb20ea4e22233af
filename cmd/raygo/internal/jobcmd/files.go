package jobcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/cmd/raygo/internal/results"
	"github.com/raygo/raygo/cmd/raygo/internal/up"
	"github.com/raygo/raygo/internal/backoff"
	"github.com/raygo/raygo/internal/beat"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/node"
)

// finder finds folders for raygo files and raygo fetch: in the cluster, if there is one, and on this machine.
type finder struct {
	flags *cli.Flags
	dirs  []string

	// waitsForClose says that the folders of a job that has just ended are of no use until they are closed.
	waitsForClose bool
	// needsID refuses a job's name, which may stand for another job than the user thinks, even a colleague's.
	needsID bool
}

// closeWait is how long peers are given to stop an ended job's processes and delete its temporary files.
const closeWait = time.Minute

func (f *finder) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringArrayVar(&f.dirs, "dir", nil,
		"also look in `DIR`, the --data-dir or --files-dir of a peer that has stopped (repeatable)")
}

// with calls use with the folders of the job that args names, or of all jobs if args is empty.
func (f *finder) with(cmd *cobra.Command, args []string, use func(*results.Kept) error) error {
	job := ""
	if len(args) > 0 {
		job = args[0]
		if job == "" { // It is most often a shell variable that is not set.
			return cli.Usagef("the ID of the job is empty: give an ID, or its beginning")
		}
	}
	c, err := f.connect(cmd, job)
	if err == nil && job != "" && !ids.HasJob(job) {
		submitted, named := ids.Submitted(cmd.Context(), c, job), ids.JobNamed(cmd.Context(), c, job)
		if f.needsID && submitted == "" && named != "" {
			_ = c.Close()
			return cli.Usagef("--remove needs a job's ID, and %s is a name: 'raygo files' lists both", job)
		}
		job = cmp.Or(submitted, named, job)
	}
	shelved := f.shelved(job, cmd.ErrOrStderr())
	unnamed := f.flags.Address == "" && errors.Is(err, ask.ErrNoPeer)
	switch {
	case err == nil:
		defer c.Close()
	case errors.Is(err, cli.ErrSeveralJobs):
		return err
	case len(shelved) > 0, unnamed && job == "":
		fmt.Fprintln(cmd.ErrOrStderr(), "raygo: no peer answers, so only this machine's files are found")
	default:
		return err
	}
	if job != "" {
		if job, err = resolve(cmd, c, job, shelved); err != nil {
			return err
		}
	}
	if f.waitsForClose && job != "" && c != nil {
		if err := awaitClose(cmd.Context(), c, job); err != nil {
			return err
		}
	}
	kept, err := results.Find(cmd.Context(), c, job)
	if err != nil {
		return err
	}
	kept.Add(shelved)
	return use(kept)
}

// connect connects to the peer that has a job, or to the cluster if job is "".
func (f *finder) connect(cmd *cobra.Command, job string) (*ask.Client, error) {
	if job == "" {
		return f.flags.Connect(cmd.Context())
	}
	return f.flags.DialHistory(cmd, []string{job})
}

// awaitClose waits until the folders of a job are closed, if the job has ended. Peers may still be cleaning up when
// raygo wait returns.
func awaitClose(ctx context.Context, c *ask.Client, job string) error {
	jobs, err := ask.List[ipc.JobRow](ctx, c, ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + job}})
	if err != nil || len(jobs.Rows) == 0 || !hasEnded(&jobs.Rows[0]) {
		return err
	}
	deadline := time.Now().Add(closeWait)
	for pause := firstPoll; time.Now().Before(deadline); pause = backoff.Next(pause, firstPoll, lastPoll) {
		kept, err := results.Find(ctx, c, job)
		if err != nil || !kept.InUse() {
			return err
		}
		beat.Sleep(ctx, pause)
	}
	return fmt.Errorf("job %s has ended, but peers are still cleaning up after it: try again later", job)
}

func (f *finder) shelved(prefix string, notes io.Writer) []jobdir.Folder {
	shelves := node.Shelves(f.dirs...)
	if dir, err := up.Here(); err == nil {
		shelves = append(shelves, dir.Shelf())
	}
	shelved, unread := results.Shelved(shelves, prefix)
	if unread != nil {
		fmt.Fprintln(notes, "raygo:", unread)
	}
	return shelved
}

// resolve expands the prefix of a job's ID. Files outlast the lists of jobs, so it goes by the folders first.
func resolve(cmd *cobra.Command, c *ask.Client, prefix string, shelved []jobdir.Folder) (string, error) {
	var known []string
	if !ids.Jobs.IsWhole(prefix) {
		all, _ := results.Find(cmd.Context(), c, "") // the list of jobs is asked next
		all.Add(shelved)
		for i := range all.Folders {
			known = append(known, all.Folders[i].Job)
		}
	}
	kind := ids.Jobs
	if slices.ContainsFunc(known, func(job string) bool { return strings.HasPrefix(job, strings.ToLower(prefix)) }) {
		kind = kind.Among(known)
	}
	return ids.Resolve(cmd.Context(), c, prefix, kind)
}

// listing holds the flags of raygo files.
type listing struct {
	finder
	remove    bool
	olderThan time.Duration
}

// Files returns the command raygo files.
func Files(s *cli.Flags) *cobra.Command {
	l := &listing{finder: finder{flags: s}}
	cmd := &cobra.Command{
		Use:   "files [JOB]",
		Short: "List or remove the stored files of jobs",
		Long: `List the folders in which jobs have written files: at all peers, and on this machine,
where private peers leave them. 'raygo fetch JOB --list' names the files themselves.

A folder stays until you remove it, unless its peer has a time in --keep-files. None is
deleted to free space. --remove skips folders that are in use, and needs a job's ID,
not its name.`,
		Example: `  raygo files --older-than 168h --remove`,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if l.remove && len(args) == 0 && !cmd.Flags().Changed("older-than") {
				return cli.Usagef("--remove needs a JOB or --older-than; --older-than 0 means all ended jobs")
			}
			l.waitsForClose, l.needsID = l.remove, l.remove
			return l.with(cmd, args, func(kept *results.Kept) error { return l.run(cmd, kept) })
		},
	}
	cmd.Flags().BoolVar(&l.remove, "remove", false, "delete the folders, with their copies")
	cmd.Flags().DurationVar(&l.olderThan, "older-than", 0, "only jobs that ended more than `DURATION` ago, such as 48h")
	l.addFlags(cmd)
	return cmd
}

func (l *listing) run(cmd *cobra.Command, kept *results.Kept) error {
	note(cmd.ErrOrStderr(), "", kept.Unasked())
	running, latest := map[string]bool{}, map[string]int64{}
	for i := range kept.Folders {
		f := &kept.Folders[i]
		running[f.Job] = running[f.Job] || (f.Open && !f.IsCopy())
		latest[f.Job] = max(latest[f.Job], f.AsOf)
	}
	rows := slices.Clone(kept.Folders)
	if cmd.Flags().Changed("older-than") {
		rows = slices.DeleteFunc(rows, func(f ipc.JobFolder) bool {
			return running[f.Job] || time.Since(time.Unix(0, latest[f.Job])) < l.olderThan
		})
	}
	slices.SortFunc(rows, func(a, b ipc.JobFolder) int {
		return cmp.Or(cmp.Compare(latest[a.Job], latest[b.Job]), jobdir.Best(&a, &b))
	})
	var failed error
	verb := "kept"
	if l.remove {
		if len(rows) > 0 && running[rows[0].Job] { // only a job that was named can be
			return fmt.Errorf("job %s still runs: wait for it, or end it with 'raygo cancel %[1]s'", rows[0].Job)
		}
		verb = "removed"
		rows, failed = kept.RemoveAll(cmd.Context(), rows)
	}
	value := map[string]any{"rows": append([]ipc.JobFolder{}, rows...), "doubts": append([]string{}, kept.Unasked()...)}
	return errors.Join(failed, l.flags.Printer(cmd).Value(value, func(w io.Writer) {
		show.Rows(w, rows, folderColumns, true)
		fmt.Fprintln(w, show.Many(len(rows), "folders"), verb)
	}))
}

var folderColumns = []show.Column[ipc.JobFolder]{
	{Head: "JOB", Cell: func(f ipc.JobFolder) string { return f.Job }},
	{Head: "NAME", Cell: func(f ipc.JobFolder) string { return f.JobName }},
	{Head: "FILES", Cell: func(f ipc.JobFolder) string { return show.Count(f.Files) }},
	{Head: "SIZE", Cell: func(f ipc.JobFolder) string { return show.Bytes(f.Bytes) }},
	{Head: "KIND", Cell: func(f ipc.JobFolder) string {
		switch {
		case f.Lacks > 0:
			return "copy, lacks " + show.Count(f.Lacks)
		case f.IsCopy():
			return "copy"
		}
		return "original"
	}},
	{Head: "KEPT UNTIL", Cell: func(f ipc.JobFolder) string {
		switch {
		case f.Expires.IsZero() && f.Open && !f.IsCopy():
			return "in use"
		case f.Expires.IsZero():
			return "you remove it"
		}
		return f.Expires.Local().Format(time.DateOnly)
	}},
	{Head: "WHERE", Cell: func(f ipc.JobFolder) string { return f.Held.String() }},
}
