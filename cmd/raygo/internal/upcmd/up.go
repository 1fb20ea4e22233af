package upcmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/provider"
	"github.com/raygo/raygo/cmd/raygo/internal/up"
	"github.com/raygo/raygo/internal/platform"
)

const upHelp = `Start a cluster. This starts a local peer, through which 'raygo run' and the other
commands reach the cluster, and a peer on each machine from one of three providers:

  --ssh      hosts that ssh reaches without a prompt; raygo-peer is copied to them
  --slurm    one batch job per machine; arguments after -- are passed to sbatch
  --add      your own command, which must start the machine named $RAYGO_MACHINE
             and have it run the script on stdin (also in the file $RAYGO_SCRIPT);
             --remove and --state get the same name

The machines must be able to connect to each other, and to this machine.
With --ssh it is enough that this machine can connect to their peers.

An autoscaler runs in the background. It keeps at least --min machines, and adds
machines up to --max while tasks are waiting that could run on them. The extra
machines leave after --idle-timeout without work. With --ssh and none of these three
flags, all hosts stay until 'raygo down'.

Repeat the command with other --ssh hosts to add the new ones and drain the rest.

If the autoscaler crashes, the machines stay as long as any of them has work. They
then leave, and --remove still runs. Repeat the command to start a new autoscaler.

Without flags, the command shows the machines and recent failures.`

// Up returns the command raygo up.
func Up(s *cli.Flags) *cobra.Command {
	var c up.Config
	foreground, cleaner := false, ""
	cmd := &cobra.Command{
		Use:   "up [--ssh HOSTS | --slurm | --add COMMAND --remove COMMAND] [flags] [-- SBATCH_ARGUMENT...]",
		Short: "Start an autoscaling cluster with SSH, Slurm or your own commands",
		Long:  upHelp,
		Example: `  raygo up --ssh host1,host2,host3
  raygo up --slurm --min 0 --max 20 -- --gpus-per-node 1 --time 2:00:00
  raygo up --add ./add-vm --remove ./remove-vm --max 8 --peer-flag=--resources=licence=1`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cleaner != "" {
				return up.Clean(cmd.Context(), up.Dir(cleaner), cmd.ErrOrStderr())
			}
			dir, err := up.Here()
			if err != nil {
				return err
			}
			if s.Place != (cli.Place{}) {
				return cli.Usagef("raygo up makes a new cluster: it takes no --address, --cluster-key or --join")
			}
			if !asksForMachines(cmd) && len(args) == 0 {
				return showUp(cmd, s, dir)
			}
			if len(args) > 0 && (!c.Slurm || cmd.ArgsLenAtDash() != 0) {
				return cli.Usagef(
					"unexpected %q: only --slurm takes arguments, after --; hosts are separated by commas",
					args[0])
			}
			// From here on the flag has single hosts, so the autoscaler need not read a file or a pipe again.
			if c.Hosts, err = provider.Hosts(c.Hosts); err != nil {
				return cli.Usagef("--ssh: %v", err)
			}
			c.SbatchArgs, c.Command = args, upCommand(cmd, args)
			if err := completeUp(&c, cmd.Flags()); err != nil {
				return err
			}
			if foreground || c.Background {
				return up.Run(cmd.Context(), dir, &c, cmd.ErrOrStderr())
			}
			return upInBackground(cmd, dir, &c)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringArrayVar(&c.Hosts, "ssh", nil,
		"SSH `HOSTS`, separated by commas or newlines; also accepts node[01-04] and @FILE")
	f.BoolVar(&c.Slurm, "slurm", false, "start machines as Slurm batch jobs")
	f.StringVar(&c.Add, "add", "", "shell `COMMAND` that adds a machine")
	f.StringVar(&c.Remove, "remove", "",
		"shell `COMMAND` that removes a machine; it must succeed if the machine no longer exists")
	f.StringVar(&c.StateOf, "state", "", "shell `COMMAND` that prints whether a machine is queued, running or ended")
	f.IntVar(&c.Min, "min", 0, "minimum number of machines (default 0 with --max, else all hosts, or 1)")
	f.IntVar(&c.Max, "max", 0, "maximum number of machines (default all hosts, or --min)")
	f.DurationVar(&c.Idle, "idle-timeout", 5*time.Minute, "how long a machine may be idle before it is removed")
	f.DurationVar(&c.Grace, "grace-period", 0,
		"how long a machine may be unreachable before it is declared dead (default 1m)")
	f.StringArrayVar(&c.PeerFlags, "peer-flag", nil, "`FLAG` for the machines' peers, as --num-cpus=4 (repeatable)")
	f.Float64Var(&c.LocalCPUs, "local-cpus", 0, "CPUs of this machine that tasks may use")
	f.StringVar(&c.Listen, "listen", up.AnyAddress, "`MULTIADDR` or host:port at which the machines reach this one")
	f.BoolVar(&foreground, "foreground", false, "run the autoscaler in this process; Ctrl-C ends the cluster")
	f.BoolVar(&c.Background, up.BackgroundFlag, false, "be the autoscaler that raygo up leaves in the background")
	f.StringVar(&cleaner, up.CleanerFlag, "", "be the process that removes machines after the autoscaler's death")
	f.Lookup(up.BackgroundFlag).Hidden, f.Lookup(up.CleanerFlag).Hidden = true, true
	return cmd
}

// upCommand returns the command line of this raygo up, quoted so that the user can run it again.
func upCommand(cmd *cobra.Command, sbatchArgs []string) string {
	words := slices.DeleteFunc(givenFlags(cmd), func(f string) bool { return f == "--background=true" })
	if len(sbatchArgs) > 0 {
		words = slices.Concat(words, []string{"--"}, sbatchArgs)
	}
	for i, word := range words {
		if !plainWord.MatchString(word) {
			words[i] = provider.Quote(word)
		}
	}
	return "raygo up " + strings.Join(words, " ")
}

// plainWord matches what needs no quotes in a shell.
var plainWord = regexp.MustCompile(`^[\w./:,=@+-]+$`)

// asksForMachines reports whether any of the command's own flags was given.
func asksForMachines(cmd *cobra.Command) (given bool) {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { given = given || f.Changed })
	return given
}

// completeUp checks the flags, and fills in what depends on other flags or on this machine.
func completeUp(c *up.Config, flags *pflag.FlagSet) (err error) {
	if err := checkSource(c); err != nil {
		return err
	}
	hasMin, hasMax := flags.Changed("min"), flags.Changed("max")
	if !hasMin && !hasMax {
		c.Min = max(len(c.Hosts), 1)
	}
	if !hasMax {
		c.Max = max(len(c.Hosts), c.Min)
	}
	switch {
	case c.Min < 0 || c.Max < max(c.Min, 1):
		return cli.Usagef("--min %d and --max %d: want 0 <= min <= max, and a --max of at least 1", c.Min, c.Max)
	case len(c.Hosts) > 0 && c.Max > len(c.Hosts):
		return cli.Usagef("%d machines are asked for, but --ssh names %d", c.Max, len(c.Hosts))
	case c.Idle < time.Second:
		return cli.Usagef("--idle-timeout %s: want at least 1s", c.Idle)
	case c.Grace < 0:
		return cli.Usagef("--grace-period %s is negative", c.Grace)
	case c.LocalCPUs < 0:
		return cli.Usagef("--local-cpus %v is negative", c.LocalCPUs)
	}
	if len(c.Hosts) > 0 && !hasMin && !hasMax && !flags.Changed("idle-timeout") {
		c.Idle = 0
	}
	if c.WorkDir, err = os.Getwd(); err != nil {
		return err
	}
	if c.Slurm {
		clusters := provider.ClustersOf(c.SbatchArgs)
		c.SlurmClusters = &clusters
	}
	if python, err := exec.LookPath("python3"); err == nil {
		c.PythonDir = filepath.Dir(python)
	}
	c.Peer, err = FindPeerProgram()
	return err
}

// checkSource checks that the flags name exactly one source of machines, and describe it fully.
func checkSource(c *up.Config) error {
	sources := []bool{len(c.Hosts) > 0, c.Slurm, c.Add+c.Remove != ""}
	if len(slices.DeleteFunc(sources, func(given bool) bool { return !given })) != 1 {
		return cli.Usagef("say where machines come from: pass one of --ssh, --slurm and --add")
	}
	if (c.Add == "") != (c.Remove == "") {
		return cli.Usagef("--add and --remove: give both")
	}
	if c.StateOf != "" && c.Add == "" {
		return cli.Usagef("--state goes with --add and --remove")
	}
	if err := provider.CheckArgs(c.SbatchArgs); err != nil {
		return cli.Usage(err)
	}
	return nil
}

// FindPeerProgram returns the absolute path of raygo-peer. It prefers the one beside this
// executable to one on the PATH.
func FindPeerProgram() (string, error) {
	self, err := platform.Executable()
	if err != nil {
		return "", err
	}
	for _, name := range []string{filepath.Join(filepath.Dir(self), "raygo-peer"), "raygo-peer"} {
		if path, err := exec.LookPath(name); err == nil {
			return filepath.Abs(path)
		}
	}
	return "", fmt.Errorf("there is no raygo-peer beside %s or on PATH: install both commands", self)
}

// Down returns the command raygo down.
func Down(s *cli.Flags) *cobra.Command {
	forget := false
	cmd := &cobra.Command{
		Use:   "down",
		Short: "End the cluster that 'raygo up' has started on this machine",
		Long: `Shut down the cluster that 'raygo up' started on this machine: its jobs, its
autoscaler and all its machines. The files that jobs wrote are first copied to this
machine: see 'raygo files'. The cluster key is deleted. This machine's job history is
kept for the next cluster, and the logs are kept until then. The command also works
if the autoscaler has crashed.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if s.Place != (cli.Place{}) { // or it would end another cluster than the one that is meant
				return cli.Usagef("raygo down ends the cluster of 'raygo up' on this machine: " +
					"it takes no --address, --cluster-key or --join")
			}
			dir, err := up.Here()
			if err != nil {
				return err
			}
			if _, err := dir.Load(); errors.Is(err, fs.ErrNotExist) {
				if len(dir.Others()) > 0 {
					return fmt.Errorf("%s: run 'raygo down' there", nothingUp(dir))
				}
				fmt.Fprintln(cmd.ErrOrStderr(), "raygo:", nothingUp(dir))
				return nil
			}
			if err := up.Down(cmd.Context(), dir, forget, cmd.ErrOrStderr()); err != nil {
				return err
			}
			fmt.Fprintln(cmd.OutOrStdout(), "the cluster is down")
			return nil
		},
	}
	cmd.Flags().BoolVar(&forget, "forget", false,
		"abandon machines that cannot be removed, and files that cannot be saved")
	return cmd
}

// nothingUp returns the message that this machine has no cluster. It names the machines with the
// same home directory that have one.
func nothingUp(dir up.Dir) string {
	text := "'raygo up' has started no cluster on this machine"
	if others := dir.Others(); len(others) > 0 {
		text += ", but on " + strings.Join(others, ", ")
	}
	return text
}

// NoPeerAdvice returns what to tell a user when no peer answers. If a cluster of raygo up has lost
// its autoscaler, it advises to resume that, since a raygo-peer started by hand would take the
// cluster's socket.
func NoPeerAdvice() string {
	const bare = "Start a peer with 'raygo-peer', or name the socket of one with --address unix:///PATH " +
		"or $RAYGO_ADDRESS."
	dir, err := up.Here()
	if err != nil {
		return bare
	}
	state, err := dir.Load()
	switch {
	case err == nil && !dir.Scaling(state):
		return "This machine is disconnected from the cluster that 'raygo up' started. To resume it, " +
			"run: " + state.Config.Command
	case err != nil && len(dir.Others()) > 0:
		return nothingUp(dir) + ". " + bare
	}
	return bare
}
