package upcmd

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/autoscaler"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/provider"
	"github.com/raygo/raygo/cmd/raygo/internal/up"
	"github.com/raygo/raygo/internal/platform"
)

// queueWait is how long raygo up waits for machines that are queued.
const queueWait = 15 * time.Second

// drainWait is how long it waits for hosts that are no longer listed to leave.
const drainWait = time.Minute

// upInBackground starts the autoscaler, which is this command again with --background, in a session of
// its own. It prints the autoscaler's messages until the first machines have joined or failed.
func upInBackground(cmd *cobra.Command, dir up.Dir, c *up.Config) error {
	resumed, err := dir.Resumable(c)
	if err := errors.Join(err, os.MkdirAll(dir.Logs(), 0o700)); err != nil {
		return err
	}
	if resumed == nil {
		_ = os.Remove(dir.Log()) // it is the last cluster's, if there is one
	}
	self, err := platform.Executable()
	if err != nil {
		return err
	}
	log, err := os.OpenFile(dir.Log(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	messages, err := os.Open(dir.Log())
	if err != nil {
		return err
	}
	defer messages.Close()
	if _, err := messages.Seek(0, io.SeekEnd); err != nil {
		return err
	}
	args := slices.Concat([]string{"up"}, givenFlags(cmd), []string{"--" + up.BackgroundFlag, "--"}, c.SbatchArgs)
	child := outlivingCommand(self, args)
	child.Stderr, child.SysProcAttr = log, &syscall.SysProcAttr{Setsid: true}
	if err := child.Start(); err != nil {
		return fmt.Errorf("start the autoscaler: %w", err)
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = child.Wait() // its messages say why it ended
	}()
	for begin := time.Now(); ; {
		select {
		case <-cmd.Context().Done():
			return errors.New("the cluster is still starting: 'raygo up' shows it, and 'raygo down' ends it")
		case <-ended:
			_, _ = io.Copy(cmd.ErrOrStderr(), messages)
			return cli.ExitError(cli.ExitFailed)
		case <-time.After(100 * time.Millisecond):
		}
		state, err := dir.Load()
		_, _ = io.Copy(cmd.ErrOrStderr(), messages)
		if err == nil && state.PID == child.Process.Pid && settled(state, time.Since(begin)) {
			return reportStart(cmd, dir, state, resumed == nil)
		}
	}
}

// outlivingCommand prepares a program that outlives the user's login, where logind allows that. Its arguments
// go through stdin, because systemd-run may expand variables in its own.
func outlivingCommand(program string, args []string) *exec.Cmd {
	if os.Getenv("XDG_SESSION_ID") == "" {
		return exec.Command(program, args...)
	}
	words := []string{"exec </dev/null", provider.Quote(program)}
	for _, arg := range args {
		words = append(words, provider.Quote(arg))
	}
	cmd := exec.Command("/bin/sh", "-c", provider.OutliveLogin+"exec $outlive /bin/sh")
	cmd.Stdin = strings.NewReader(strings.Join(words, " ") + "\n")
	return cmd
}

// givenFlags returns the flags that were set on cmd, each as --name=value.
func givenFlags(cmd *cobra.Command) (args []string) {
	cmd.Flags().Visit(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, v := range values {
			args = append(args, "--"+f.Name+"="+v)
		}
	})
	return args
}

// settled reports whether raygo up can stop waiting and report the start. That is when the Min
// machines have been asked for, and each has joined, has failed, or is still queued after
// queueWait. An autoscaler that takes over from another may have to remove that one's machines before it
// asks for any. Hosts that are no longer listed must have left, for up to drainWait.
func settled(s *up.State, waited time.Duration) bool {
	staying := 0
	for _, m := range s.Machines {
		isDropped := s.Pools[m.Pool].Dropped
		if isDropped && (m.Present || isLeaving(m)) && waited <= drainWait {
			return false
		}
		if m.Kept && !isLeaving(m) && !isDropped {
			staying++
		}
	}
	if staying < s.Min && !hasFailures(s) && waited <= queueWait {
		return false
	}
	return !slices.ContainsFunc(s.Machines, func(m *autoscaler.Machine) bool {
		queued := m.State == provider.Queued && waited > queueWait
		failed := m.Removing && s.Pools[m.Pool].Failures > 0
		return m.Kept && m.Peer == "" && !queued && !failed && !m.Retry
	})
}

func isLeaving(m *autoscaler.Machine) bool { return m.Removing || m.Left }

func hasFailures(s *up.State) bool {
	return slices.ContainsFunc(s.Pools, func(p autoscaler.Pool) bool { return p.Failures > 0 })
}

// reportStart says how the start went. A new cluster of which no machine could start or queue is ended.
func reportStart(cmd *cobra.Command, dir up.Dir, s *up.State, isNew bool) error {
	joined, queued := 0, 0
	for _, m := range s.Machines {
		if m.Peer != "" && !isLeaving(m) && !s.Pools[m.Pool].Dropped {
			joined++
		} else if m.State == provider.Queued && !m.Removing {
			queued++
		}
	}
	failed := joined < s.Min && hasFailures(s)
	switch {
	case failed && joined+queued == 0 && isNew:
		return errors.Join(errors.New("no machine has started, so there is no cluster"),
			up.Down(cmd.Context(), dir, false, cmd.ErrOrStderr()))
	case failed:
		return fmt.Errorf("the cluster is up with only %d of %d machines, %d are queued, and the autoscaler keeps "+
			"trying: 'raygo up' shows it, and 'raygo down' ends it", joined, s.Min, queued)
	}
	fmt.Fprintf(cmd.OutOrStdout(), "the cluster is up with %d of at most %d machines: "+
		"'raygo run' uses it, 'raygo up' shows it, and 'raygo down' ends it\n", joined, s.Max)
	return nil
}

// upReport is what raygo up shows without flags.
type upReport struct {
	// Scaling says that the autoscaler runs. If it does not, the report is what the autoscaler saw last.
	Scaling  bool         `json:"scaler_runs"`
	Min      int          `json:"min"`
	Max      int          `json:"max"`
	Machines []machineRow `json:"machines"`
	Problems []string     `json:"problems"`
	// Logs is the path of the folder that has the logs.
	Logs string `json:"logs"`
}

type machineRow struct {
	Name  string `json:"name"`
	Host  string `json:"host,omitempty"`
	State string `json:"state"`
	Peer  string `json:"peer_id,omitempty"`
}

// showUp prints the machines and problems of the cluster, from its state file.
func showUp(cmd *cobra.Command, s *cli.Flags, dir up.Dir) error {
	state, err := dir.Load()
	if errors.Is(err, fs.ErrNotExist) {
		return cli.Usagef("%s; start one with --ssh, --slurm or --add", nothingUp(dir))
	} else if err != nil {
		return err
	}
	r := upReport{
		Scaling: dir.Scaling(state), Min: state.Min, Max: state.Max,
		Machines: []machineRow{}, Problems: []string{}, Logs: dir.Logs(),
	}
	if !r.Scaling {
		r.Problems = append(r.Problems, "the autoscaler has ended, so this is the last known state; end the cluster "+
			"with 'raygo down', or start a new autoscaler with: "+state.Config.Command, provider.LingerAdvice)
	} else if state.CutOff() {
		r.Problems = append(r.Problems, up.CutOffNote)
	}
	for _, m := range state.Machines {
		row := machineRow{Name: m.Name, Host: m.Host, State: machineState(m), Peer: m.Peer}
		if m.Present && state.Pools[m.Pool].Dropped {
			row.State = "LEAVING"
		}
		r.Machines = append(r.Machines, row)
	}
	dir.ReadDrained(state)
	for _, p := range state.Pools {
		if p.Drained {
			r.Problems = append(r.Problems, up.DrainedNote(p.Host))
		} else if p.Failures > 0 {
			r.Problems = append(r.Problems, fmt.Sprintf("%s (failure %d in a row; no try before %s)",
				p.Failure, p.Failures, show.Time(p.Retry)))
		}
	}
	for _, shape := range state.Unfit {
		r.Problems = append(r.Problems, "tasks wait for {"+shape+"}, which none of these machines has")
	}
	return s.Printer(cmd).Value(r, func(w io.Writer) {
		fmt.Fprintf(w, "Machines: %d (min %d, max %d)\nLogs: %s\n", len(r.Machines), r.Min, r.Max, r.Logs)
		show.Rows(w, r.Machines, []show.Column[machineRow]{
			{Head: "name", Cell: func(m machineRow) string { return m.Name }},
			{Head: "state", Cell: func(m machineRow) string { return m.State }},
			{Head: "host", Cell: func(m machineRow) string { return m.Host }},
			{Head: "peer_id", Cell: func(m machineRow) string { return m.Peer }},
		}, false)
		for _, problem := range r.Problems {
			fmt.Fprintln(w, strings.Map(show.Printable, problem))
		}
	})
}

func machineState(m *autoscaler.Machine) string {
	switch {
	case isLeaving(m):
		return "LEAVING"
	case m.Present:
		return "JOINED"
	case m.Peer != "":
		return "SILENT"
	case m.State == provider.Queued:
		return "QUEUED"
	}
	return "STARTING"
}
