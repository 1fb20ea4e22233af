package runcmd

import (
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/raygo/raygo/cmd/internal/flagtext"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// addFlags defines the flags of raygo submit.
func (sub *submission) addFlags(flags *pflag.FlagSet) {
	s := &sub.script
	flags.SetInterspersed(false) // what follows the program is its own
	flags.IntVar(&s.Restarts, "restarts", 0,
		"start the program again up to `N` times when its machine dies; -1 has no limit")
	flags.StringVar(&sub.runtimeEnv, "runtime-env", "",
		"packages, variables and files of the program and its tasks: a runtime_env as `JSON`")
	flags.StringVar(&sub.workingDir, "working-dir", "",
		"run in a copy of `DIR` (default a script's folder, else the current directory)")
	flags.Func("num-cpus", "reserve `N` CPUs for the program itself (default 0)", quantityFlag(&s.CPU))
	flags.Func("num-gpus", "reserve `N` GPUs for the program itself (default 0)", quantityFlag(&s.GPU))
	flags.Func("memory", "reserve `SIZE` for the program itself, such as 2GiB", func(text string) (err error) {
		s.Memory, err = flagtext.Size(text)
		return err
	})
	flags.Func("resources", "reserve custom resources for the program itself: `NAME=N,...` or JSON", sub.addResources)
	flags.StringVar(&s.Selector, "label-selector", "", "run on a peer whose labels match `SELECTOR`, such as zone=eu")
	flags.Func("stop-timeout", "kill the program `TIME` after a cancel or a drain (default 10s)", sub.setStopTimeout)
	flags.DurationVar(&s.TimeLimit, "time-limit", 0,
		"stop the program and fail the job once it has run for `TIME`, such as 90m (default no limit)")
	flags.IntVar(&s.Priority, "priority", 0, "get free resources before your jobs with a priority below `N`")
	flags.StringVar(&s.Name, "name", "", "the job's `NAME` in lists (default the program's)")
	flags.StringArrayVar(&sub.metadata, "metadata", nil, "note `KEY=VALUE` in the job's JSON; may be repeated")
	flags.StringVar(&sub.tags, "tags", "", "build `TAGS`, as for go build")
	flags.StringSliceVar(&sub.platforms, "platform", nil,
		"also build for `OS/ARCH`, such as linux/arm64 (default the platforms of the cluster's peers)")
}

// quantityFlag returns the parser of a flag that stores a number of CPUs or GPUs in into.
func quantityFlag(into *model.Quantity) func(string) error {
	return func(text string) error {
		n, err := strconv.ParseFloat(strings.TrimSpace(text), 64)
		if err != nil {
			return cli.Usagef("want a number, such as 2 or 0.5")
		}
		*into, err = model.QuantityOf(n)
		return err
	}
}

func (sub *submission) addResources(text string) error {
	amounts := map[string]float64{}
	if err := flagtext.Resources(text, amounts); err != nil {
		return err
	}
	for name, n := range amounts {
		amount, err := model.QuantityOf(n)
		if err != nil {
			return err
		}
		sub.script.Custom[name] = amount
	}
	return nil
}

// setStopTimeout parses --stop-timeout, which is a duration or a number of seconds.
func (sub *submission) setStopTimeout(text string) error {
	text = strings.TrimSpace(text)
	d, err := time.ParseDuration(text)
	if err != nil && strings.Trim(text, "0123456789.") == "" {
		d, err = time.ParseDuration(text + "s")
	}
	if err != nil || d < 0 || d > ipc.MaxStopTimeout {
		return cli.Usagef("want a time such as 90 or 1m30s, of an hour at most")
	}
	sub.script.StopTimeout = max(d, 1) // 0 stands for the default
	return nil
}

// programKind is what raygo submit takes its first argument for.
type programKind int

const (
	goPackage programKind = iota
	pythonScript
	anyCommand
)

// kindOf guesses whether program is a Go package, a Python script or any other command. afterDashes
// says that -- came before it, and then a command need not exist on this machine.
func kindOf(program string, afterDashes bool) programKind {
	info, err := os.Stat(program)
	host, _, isPath := strings.Cut(program, "/")
	_, notOnPath := exec.LookPath(program)
	switch {
	case strings.HasSuffix(program, ".py"):
		return pythonScript
	case strings.HasSuffix(program, ".go"):
		return goPackage
	case notOnPath == nil, err == nil && !info.IsDir():
		return anyCommand
	case err == nil, isPath && strings.Trim(host, ".") != "" && (strings.Contains(host, ".") || !afterDashes):
		return goPackage // a directory, or an import path
	case afterDashes, strings.HasPrefix(program, "python"):
		return anyCommand
	}
	return goPackage
}

// check refuses flags that do not fit the program, and completes sub.script.
func (sub *submission) check() (err error) {
	s, program := &sub.script, sub.args[0]
	switch {
	case s.Restarts < -1:
		return cli.Usagef("--restarts %d: want 0 or more, or -1 for no limit", s.Restarts)
	case s.TimeLimit < 0:
		return cli.Usagef("--time-limit %s: want a positive time, or 0 for no limit", s.TimeLimit)
	case sub.kind != goPackage && (sub.tags != "" || len(sub.platforms) > 0):
		return cli.Usagef("--tags and --platform are for Go programs, and %s is not a Go package", program)
	case sub.kind == goPackage && sub.runtimeEnv+sub.workingDir != "":
		return cli.Usagef("--runtime-env and --working-dir are for Python scripts and commands, and %s is taken for "+
			"a Go package; put -- before a command", program)
	case s.GPU > model.Unit && s.GPU%model.Unit != 0:
		return cli.Usagef("--num-gpus %s: above 1 only whole GPUs can be reserved", s.GPU)
	case sub.tags != "":
		sub.flags = []string{"-tags", sub.tags}
	}
	if _, err := msg.Match(cmp.Or(s.Selector, "any=*"), nil); err != nil || strings.Contains(s.Selector, ";") {
		return cli.Usagef("--label-selector %q: want terms such as zone=eu,disk!=hdd", s.Selector)
	}
	for _, pair := range sub.metadata {
		key, value, ok := strings.Cut(pair, "=")
		if !ok || key == "" {
			return cli.Usagef("--metadata %q is not of the form KEY=VALUE", pair)
		}
		s.Metadata[key] = value
	}
	s.Command, s.AnyCommand = shownCommand(sub.args), sub.kind == anyCommand
	if s.AnyCommand {
		s.Name = cmp.Or(s.Name, filepath.Base(program))
	}
	if err := s.Check(); err != nil {
		return cli.Usagef("%v", err)
	}
	sub.platforms, err = parsePlatforms(sub.platforms)
	return err
}

// shownCommand shortens a command line for display in lists of jobs, so that it takes about a third
// of ipc.MaxScript at most.
func shownCommand(args []string) (shown []string) {
	room := ipc.MaxScript / 3
	for _, arg := range args {
		if len(arg) >= room {
			return append(shown, strings.ToValidUTF8(arg[:room], "")+"…")
		}
		shown, room = append(shown, arg), room-len(arg)-1
	}
	return shown
}

// wholeRuntimeEnv returns --runtime-env with --working-dir in it, as JSON.
func (sub *submission) wholeRuntimeEnv() (string, error) {
	var fields map[string]any
	if json.Unmarshal([]byte(cmp.Or(sub.runtimeEnv, "{}")), &fields) != nil || fields == nil {
		return "", cli.Usagef(`--runtime-env %q: want a JSON object, such as {"pip": ["numpy"]}`, sub.runtimeEnv)
	}
	if sub.workingDir == "" {
		return cmp.Or(sub.runtimeEnv, "{}"), nil
	}
	fields["working_dir"] = sub.workingDir
	text, err := json.Marshal(fields)
	return string(text), err
}
