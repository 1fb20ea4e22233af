package debugcmd

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/google/pprof/profile"
	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/internal/ipc"
)

// profileSummary is what raygo profile prints.
type profileSummary struct {
	// Processes counts those that are in the profile, and Workers all that the job has.
	Processes int            `json:"processes"`
	Workers   int            `json:"workers"`
	Seconds   float64        `json:"cpu_seconds"`
	Functions []functionTime `json:"functions"`
}

// JobProfile returns the command raygo profile.
func JobProfile(s *cli.Flags) *cobra.Command {
	out, seconds := "", 10
	cmd := &cobra.Command{
		Use:   "profile [JOB|TASK|ACTOR]",
		Short: "Take a CPU profile of a running job's own code",
		Long: `Sample the workers of a running job, up to eight on each machine, and print the
functions that used the most CPU. For a task or an actor, sample only its process.
The default is your latest job.

Go programs need no preparation. Python programs need py-spy in their environment.`,
		Example: `  raygo profile -o cpu.pprof && go tool pprof -http : cpu.pprof`,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if seconds < 1 || seconds > ipc.MaxProfileSeconds {
				return cli.Usagef("--seconds %d: want 1 to %d", seconds, ipc.MaxProfileSeconds)
			}
			c, text, err := s.DialJob(cmd, args)
			if err != nil {
				return err
			}
			defer c.Close()
			id, err := ids.ResolveOrActor(cmd.Context(), c, text, ids.Jobs, ids.Tasks)
			if err != nil {
				return err
			}
			q := ipc.Query{Op: ipc.QueryProfile, ID: id, Seconds: seconds}
			rows, err := ask.List[ipc.ProfileRow](cmd.Context(), c, q)
			if err != nil {
				return err
			}
			merged, processes, err := mergeProfiles(&rows, cmd.ErrOrStderr())
			if err == nil && out != "" {
				err = saveProfile(merged, out)
			}
			if err != nil {
				return fmt.Errorf("profile %s: %w", id, err)
			}
			summary := &profileSummary{Processes: processes, Workers: rows.Total}
			summary.Functions, summary.Seconds = topFunctions(merged)
			return s.Printer(cmd).Value(summary, summary.print)
		},
	}
	cmd.Flags().StringVarP(&out, "output", "o", "", "also write the profile to `FILE`, in the format of pprof")
	cmd.Flags().IntVar(&seconds, "seconds", seconds, "how long to sample")
	return cmd
}

// mergeProfiles joins the profiles of all workers, and says in notes which are missing.
func mergeProfiles(rows *ipc.Rows[ipc.ProfileRow], notes io.Writer) (*profile.Profile, int, error) {
	if rows.Peers.Answered < rows.Peers.Asked {
		fmt.Fprintln(notes, "raygo:", show.Answered(rows.Peers))
	}
	if len(rows.Rows) == 0 {
		return nil, 0, errors.New("it has no worker process now; a profile can only be taken while it runs")
	}
	var all []*profile.Profile
	for i := range rows.Rows {
		r := &rows.Rows[i]
		p, err := parseProfile(&r.Profile)
		if err != nil {
			text := fmt.Sprintf("no profile of process %d on %s: %v", r.WorkerPID, r.Host, err)
			fmt.Fprintln(notes, "raygo:", strings.Map(show.Printable, text))
			continue
		}
		for _, sample := range p.Sample {
			if sample.Label == nil {
				sample.Label = map[string][]string{}
			}
			sample.Label["host"] = []string{r.Host}
		}
		all = append(all, p)
	}
	if len(all) == 0 {
		return nil, 0, errors.New("no process could be sampled")
	}
	merged, err := profile.Merge(all)
	return merged, len(all), err
}

func saveProfile(p *profile.Profile, path string) error {
	var encoded bytes.Buffer
	if err := p.Write(&encoded); err != nil {
		return err
	}
	return os.WriteFile(path, encoded.Bytes(), 0o666)
}

func (s *profileSummary) print(w io.Writer) {
	fmt.Fprintf(w, "%.2f CPU seconds in %d of %s\n\n", s.Seconds, s.Processes, show.Many(s.Workers, "workers"))
	if s.Seconds == 0 {
		fmt.Fprintln(w, "They used no CPU. 'raygo stack' shows what they wait for.")
		return
	}
	share := func(seconds float64) string { return fmt.Sprintf("%.1f%%", 100*seconds/s.Seconds) }
	show.Rows(w, s.Functions, []show.Column[functionTime]{
		{Head: "self", Cell: func(f functionTime) string { return share(f.Self) }},
		{Head: "with_callees", Cell: func(f functionTime) string { return share(f.Total) }},
		{Head: "function", Cell: func(f functionTime) string { return f.Name }},
		{Head: "file", Cell: func(f functionTime) string { return filepath.Base(f.File) }},
	}, false)
}
