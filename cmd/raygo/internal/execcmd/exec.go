package execcmd

import (
	"errors"
	"math"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/internal/flagtext"
	"github.com/raygo/raygo/cmd/raygo/internal/builds"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/shell"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// execFlags holds the flags of raygo exec. New binds each field to its flag, whose help text
// describes it.
type execFlags struct {
	as, labels, workDir string
	replace, colsep     string
	jobLog              string
	baseFiles, argFiles []string
	cpus, gpus          float64
	memory              int64
	jobs                shell.Jobs
	retries             int
	timeout             secondsOrDuration
	// keep is --max-output: the bytes that are kept of each of stdout and stderr. 0 keeps all.
	keep                 int64
	halt, null, tag      bool
	overwrite, discard   bool
	resume, resumeFailed bool
	dryRun               bool
}

const execHelp = `Run a command on the cluster once for each input, as GNU parallel does. Without a
cluster, a private peer runs them.

Inputs follow :::, or are the lines of the files after ::::, or of standard input.
Several lists give every combination; :::+ and ::::+ pair a list with the one before.

  {}    the input              {/}   its base name      {#}  the command's number
  {.}   without its extension  {//}  its directory      {%}  its slot, from 1
  {2}   the second list's      {/.}  base name without extension; also {2/.} etc.

Without a placeholder the input is appended. A COMMAND of one word is run by your
shell. Several words are a program and its arguments. An input is always data,
however its placeholder is quoted.

Each command runs in a temporary copy of this directory that has only the files that
its input or its words name, and those of --basefile. New files come back. Your own
are replaced or removed only with --overwrite. If the peers share your file system,
--workdir . runs commands in place.

Output is printed when a command ends, in the order of the inputs. The exit code is
0 if all succeeded, else 1. A command whose peer dies always runs again elsewhere.`

const execExamples = `  raygo exec -- gzip -c {} ::: *.log > all.gz
  raygo exec --joblog done.tsv --resume -- gzip -k {} ::: *.log
  ls *.log | raygo exec -- 'grep -c ERROR {} > {.}.errors || true'
  find . -name '*.log' -print0 | raygo exec -0 -- sha256sum
  raygo exec --format json -- echo rate={1} seed={2} ::: 0.1 0.01 ::: 1 2 3`

// New returns the command raygo exec.
func New(s *cli.Flags) *cobra.Command {
	f := execFlags{as: shell.AsAuto, cpus: 1, replace: "{}"}
	cmd := &cobra.Command{
		Use:     "exec [flags] -- COMMAND... [::: INPUT...] [:::: FILE...]",
		Short:   "Run shell commands over the cluster, one for each input",
		Long:    execHelp,
		Example: execExamples,
		RunE:    func(cmd *cobra.Command, args []string) error { return f.run(cmd, s, args) },
	}
	flags := cmd.Flags()
	flags.SetInterspersed(false) // what follows is the command's
	flags.StringVar(&f.as, "as", f.as, "treat inputs as `KIND`: auto, file or text")
	flags.BoolVarP(&f.null, "null", "0", false, "inputs end in a NUL byte, not in a newline")
	flags.StringArrayVarP(&f.argFiles, "arg-file", "a", nil, "read a list of inputs from `FILE`, as :::: does")
	flags.StringVar(&f.colsep, "colsep", "", "split inputs at `REGEXP` into {1}, {2} and so on")
	flags.StringVarP(&f.replace, "replace", "I", f.replace, "use `TEXT` in place of {}")
	flags.StringArrayVar(&f.baseFiles, "basefile", nil, "send the file or directory `PATH` with every command")
	flags.BoolVar(&f.overwrite, "overwrite", false, "let commands replace and remove your files")
	flags.BoolVar(&f.discard, "discard-files", false, "do not bring back the files that commands write")
	flags.StringVar(&f.workDir, "workdir", "", "run in `DIR`, which every peer has, and copy no files")
	flags.Float64Var(&f.cpus, "num-cpus", f.cpus, "reserve `N` CPUs for each command")
	flags.Float64Var(&f.gpus, "num-gpus", 0, "reserve `N` GPUs for each command, which sees only those")
	flags.Func("memory", "reserve `SIZE` for each command, such as 2GiB", func(text string) (err error) {
		f.memory, err = flagtext.Size(text)
		return err
	})
	flags.StringVar(&f.labels, "labels", "",
		"run only on peers whose labels match `SELECTOR`, such as zone=eu,disk!=hdd")
	flags.VarP(&f.jobs, "jobs", "j",
		"run `N` commands at once; +N, -N and N% are relative to the number of CPUs, and 0 is as many as possible "+
			"(default one per CPU)")
	flags.IntVar(&f.retries, "retries", 0, "retry a failed command up to `N` times")
	flags.Var(&f.timeout, "timeout", "end a command after `TIME`, such as 90 or 1m30s; 0 means never")
	flags.Int64Var(&f.keep, "max-output", 0, "keep at most `BYTES` each of a command's stdout and stderr (default all)")
	flags.BoolVar(&f.halt, "halt", false, "end all commands when one fails")
	flags.StringVar(&f.jobLog, "joblog", "", "write a line for each command that has ended to `FILE`; +FILE appends")
	flags.BoolVar(&f.resume, "resume", false, "skip the commands that the job log lists")
	flags.BoolVar(&f.resumeFailed, "resume-failed", false, "skip the commands that the job log lists as succeeded")
	flags.BoolVar(&f.tag, "tag", false, "begin each line of output with the input and a tab")
	flags.BoolVar(&f.dryRun, "dry-run", false, "print the commands, and run none")
	flags.BoolP("keep-order", "k", false, "print output in the order of the inputs (always on)")
	_ = cmd.RegisterFlagCompletionFunc("as", cobra.FixedCompletions(shell.Forms, cobra.ShellCompDirectiveNoFileComp))
	return cmd
}

// secondsOrDuration is a flag that takes a Go duration, or a number of seconds as GNU parallel does.
type secondsOrDuration time.Duration

func (d *secondsOrDuration) Type() string { return "duration" }

func (d *secondsOrDuration) String() string {
	if *d == 0 {
		return "0"
	}
	return time.Duration(*d).String()
}

func (d *secondsOrDuration) Set(text string) error {
	if _, err := strconv.ParseFloat(text, 64); err == nil {
		text += "s"
	}
	parsed, err := time.ParseDuration(text)
	*d = secondsOrDuration(parsed)
	return err
}

// haltPolicy matches the values of GNU parallel's --halt. Our --halt takes no value, so such a word
// would be taken for the command, and check refuses it.
var haltPolicy = regexp.MustCompile(`^((now|soon|never)(,|$)|[012]$)`)

// columnZero matches {0}, which GNU parallel replaces. raygo exec leaves it as it is, because
// format strings use it, and tells the user so.
var columnZero = regexp.MustCompile(`(^|[^$])\{0\}`)

// check validates the flags. It runs before any peer is contacted.
func (f *execFlags) check(cmd *cobra.Command, words []string) error {
	switch {
	case len(words) == 0 || strings.TrimSpace(words[0]) == "":
		return cli.Usagef("raygo exec takes a command: raygo exec -- COMMAND {} ::: INPUT...")
	case !slices.Contains(shell.Forms, f.as):
		return cli.Usagef("--as %q is not one of %s", f.as, strings.Join(shell.Forms, ", "))
	case f.cpus < 0 || math.IsNaN(f.cpus) || math.IsInf(f.cpus, 0):
		return cli.Usagef("--num-cpus %v is not a valid number of CPUs", f.cpus)
	case !(f.gpus >= 0) || math.IsInf(f.gpus, 0) || f.gpus > 1 && f.gpus != math.Trunc(f.gpus):
		return cli.Usagef("--num-gpus %v: give a whole number of GPUs, or a fraction of one", f.gpus)
	case f.retries < 0, f.timeout < 0:
		return cli.Usagef("--retries and --timeout cannot be negative")
	case f.keep < 1 && cmd.Flags().Changed("max-output"):
		return cli.Usagef("--max-output %d keeps nothing; without the flag all output is kept", f.keep)
	case f.halt && haltPolicy.MatchString(words[0]):
		return cli.Usagef("--halt takes no value: it acts as GNU parallel's --halt now,fail=1")
	case f.replace == "":
		return cli.Usagef("--replace cannot be empty")
	case (f.resume || f.resumeFailed) && f.jobLog == "":
		return cli.Usagef("--resume and --resume-failed need --joblog FILE")
	case f.workDir != "" && (len(f.baseFiles) > 0 || f.discard || f.as == shell.AsFile):
		return cli.Usagef(
			"--workdir copies no files, so it cannot be combined with --basefile, --discard-files or --as file")
	}
	return nil
}

// options converts the flags into the options for running t.
func (f *execFlags) options(t *shell.Template) (o *shell.Options, err error) {
	o = &shell.Options{
		Template: t, As: f.as, BaseFiles: f.baseFiles, Overwrite: f.overwrite, Discard: f.discard,
		Jobs: f.jobs, Retries: f.retries, Timeout: time.Duration(f.timeout), Most: f.keep, Halt: f.halt,
		CPUs: f.cpus, GPUs: f.gpus, Memory: f.memory, Labels: f.labels,
	}
	if f.workDir != "" {
		o.As = shell.AsText
		o.WorkDir, err = filepath.Abs(f.workDir)
	}
	return o, err
}

// openJobLog opens the file of --joblog. The resume flags, and a + before the path, decide whether
// its earlier lines stay and which commands are skipped.
func (f *execFlags) openJobLog(t *shell.Template) (*shell.JobLog, error) {
	path, appends := strings.CutPrefix(f.jobLog, "+")
	resume := shell.ResumeNone
	switch {
	case f.resumeFailed:
		resume = shell.ResumeFailed
	case f.resume:
		resume = shell.ResumeLogged
	case appends:
		resume = shell.ResumeAppend
	}
	return shell.OpenJobLog(path, resume, t)
}

// exitBrokenPipe is how a shell reports a program that SIGPIPE ended.
const exitBrokenPipe = 128 + int(syscall.SIGPIPE)

// run carries out raygo exec. args are the words of the command, followed by the lists of inputs.
func (f *execFlags) run(cmd *cobra.Command, s *cli.Flags, args []string) error {
	end := slices.IndexFunc(args, isListSeparator)
	if end < 0 {
		end = len(args)
	}
	if err := f.check(cmd, args[:end]); err != nil {
		return err
	}
	lists := &inputLists{stdin: cmd.InOrStdin(), null: f.null}
	defer lists.close()
	inputs, columns, err := lists.parse(f.argFiles, args[end:], f.colsep)
	if err != nil {
		return err
	}
	t, err := shell.NewTemplate(args[:end], f.replace, columns)
	if err != nil {
		return cli.Usage(err)
	}
	// Without this, a closed pipe would end the process before it has stopped its commands.
	pipe := make(chan os.Signal, 1)
	signal.Notify(pipe, syscall.SIGPIPE)
	defer signal.Stop(pipe)
	report := &execReport{Printer: s.Printer(cmd), tag: f.tag}
	if word := t.Operator(); word != "" {
		report.note(strconv.Quote(word) + " is an argument of " + args[0] +
			"; to have a shell read it, quote the whole command as one word")
	}
	if f.replace != "{0}" && columnZero.MatchString(strings.Join(args[:end], " ")) {
		report.note("{0} stays as it is; the input is {}, and the first list's is {1}")
	}
	if f.dryRun {
		err = shell.Commands(t, inputs, report.command)
	} else {
		err = f.execute(cmd, s, args[0], t, inputs, report)
	}
	if errors.Is(err, errOutputClosed) {
		return cli.ExitError(exitBrokenPipe)
	}
	return err
}

// execute finds or starts a peer, and runs t for each input in a new job. name is the first word of
// the command, which becomes part of the job's name.
func (f *execFlags) execute(
	cmd *cobra.Command, s *cli.Flags, name string, t *shell.Template, inputs shell.Inputs, report *execReport,
) (err error) {
	o, err := f.options(t)
	if err != nil {
		return err
	}
	o.Note, o.ShareCPUs = report.note, !cmd.Flags().Changed("num-cpus")
	o.NoteGPUs = !cmd.Flags().Changed("num-gpus")
	h, err := cli.HostPeer(cmd.Context(), &s.Place, cmd.ErrOrStderr())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, h.Stop()) }()
	if err := builds.Offer(cmd.Context(), h.Address, cmd.ErrOrStderr()); err != nil {
		return err
	}
	name = strings.ToValidUTF8("raygo exec "+name, "?")
	ctx, session, err := raygo.Init(cmd.Context(), raygo.Address(h.Address), raygo.JobName(name),
		raygo.LogToDriver(false))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, session.Close()) }()
	if f.jobLog != "" {
		if o.Log, err = f.openJobLog(t); err != nil {
			return err
		}
		defer func() { err = errors.Join(err, o.Log.Close()) }()
	}
	dir, remove, err := node.TempDir()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, remove()) }()
	o.TempDir = dir

	err = shell.Run(ctx, o, inputs, report.add)
	if cmd.Context().Err() != nil {
		err = errors.New("interrupted; running commands were stopped")
	}
	return report.end(err)
}
