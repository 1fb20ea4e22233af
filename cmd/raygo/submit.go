package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/ipc"
)

// submission is what raygo submit was asked for.
type submission struct {
	building
	args       []string // the program, and its arguments
	platforms  []string
	restarts   int
	runtimeEnv string
}

func newSubmit(s *shared) *cobra.Command {
	sub, tags := &submission{}, ""
	cmd := &cobra.Command{
		Use:   "submit [flags] PACKAGE|SCRIPT.py [ARGUMENT]...",
		Short: "Run a program on the cluster, without this machine, and print its job's ID",
		Long: `Run a Python script or a Go program on the cluster, and print the ID of its job.
Once raygo submit has returned, the job does not need this terminal, nor this
machine unless it is one of the peers. 'raygo logs JOB -f' shows what the program
prints, 'raygo wait JOB' ends with its exit code, and 'raygo cancel JOB' stops it.

A script runs in a copy of its folder, which goes when the job ends. It may say
"import ray". A Go program is built as by 'raygo run', and takes the current
directory along.

With --restarts the program starts again from its beginning when its machine dies
or its process is killed. Memoized calls that had finished do not run again. A
program that ends by itself is not started again, whatever its exit code.`,
		Example: `  raygo submit train.py --epochs 3
  raygo submit --restarts 2 --runtime-env '{"pip": "requirements.txt"}' train.py
  raygo wait "$(raygo submit ./cmd/mine)"`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			sub.args, sub.notes = args, cmd.ErrOrStderr()
			if tags != "" {
				sub.flags = []string{"-tags", tags}
			}
			if err := sub.check(); err != nil {
				return err
			}
			id, err := sub.submit(cmd.Context(), &s.place)
			if err != nil {
				return err
			}
			if isTerminal(sub.notes) {
				fmt.Fprintf(sub.notes, "raygo: follow its output: raygo logs %s -f; wait for it: raygo wait %[1]s\n",
					id)
			}
			return s.printer(cmd).Value(map[string]string{"job_id": id}, func(w io.Writer) { fmt.Fprintln(w, id) })
		},
	}
	cmd.Flags().SetInterspersed(false) // what follows PACKAGE is the program's
	cmd.Flags().IntVar(&sub.restarts, "restarts", 0,
		"start the program again up to `N` times when its machine dies; -1 has no limit")
	cmd.Flags().StringVar(&sub.runtimeEnv, "runtime-env", "",
		"packages, variables and files of a script and its tasks: a runtime_env as `JSON`")
	cmd.Flags().StringVar(&tags, "tags", "", "build `TAGS`, as for go build")
	cmd.Flags().StringSliceVar(&sub.platforms, "platform", nil,
		"also build for `OS/ARCH`, such as linux/arm64 (default the platforms of the cluster's peers)")
	return cmd
}

func (sub *submission) isPython() bool { return strings.HasSuffix(sub.args[0], ".py") }

// check refuses flags that do not fit the program.
func (sub *submission) check() (err error) {
	var fields map[string]any
	switch {
	case sub.restarts < -1:
		return usagef("--restarts %d: want 0 or more, or -1 for no limit", sub.restarts)
	case sub.isPython() && len(sub.flags)+len(sub.platforms) > 0:
		return usagef("--tags and --platform are for Go programs, and %s is Python", sub.args[0])
	case sub.runtimeEnv == "":
		sub.runtimeEnv = "{}"
	case !sub.isPython():
		return usagef("--runtime-env is for Python scripts, and %s does not end in .py", sub.args[0])
	case json.Unmarshal([]byte(sub.runtimeEnv), &fields) != nil || fields == nil:
		return usagef(`--runtime-env %q: want a JSON object, such as {"pip": ["numpy"]}`, sub.runtimeEnv)
	}
	sub.platforms, err = parsePlatforms(sub.platforms)
	return err
}

// submit has the program begin its own job, since a peer takes a program from the process that runs it.
func (sub *submission) submit(ctx context.Context, at *place) (id string, err error) {
	dir, remove, err := node.TempDir()
	if err != nil {
		return "", fmt.Errorf("create a directory for the program: %w", err)
	}
	defer func() { err = errors.Join(err, remove()) }()
	h, err := findPeer(ctx, at)
	if err != nil {
		return "", fmt.Errorf("a submitted job needs a peer that outlives this command: %w", err)
	}
	defer func() { err = errors.Join(err, h.stop()) }() // a bridge hands the job over
	c, err := sub.command(ctx, dir, h.address)
	if err != nil {
		return "", err
	}
	answer := filepath.Join(dir, ".job")
	c.Env = append(c.Env, ask.Variable+"="+h.address, raygo.PlaceEnv+"=told",
		ipc.SubmitVariable+"="+answer, ipc.RestartsVariable+"="+strconv.Itoa(sub.restarts))
	c.Stdout, c.Stderr = sub.notes, sub.notes // stdout has the ID alone
	ran := c.Run()
	written, unread := os.ReadFile(answer)
	switch {
	case ran == nil && unread == nil:
		return string(written), nil
	case unread == nil:
		return "", fmt.Errorf("job %s has begun, but may not outlive this machine (%w): "+
			"see 'raygo list jobs', and cancel it before you submit it again", written, ran)
	case ran != nil:
		return "", fmt.Errorf("%s was not submitted: %w", sub.args[0], ran)
	}
	return "", fmt.Errorf("%s was not submitted: it ended without calling raygo.Main or raygo.Init, "+
		"or it uses an older release of the SDK", sub.args[0])
}

// command makes the process that submits the program to the peer at address. It may build into dir.
func (sub *submission) command(ctx context.Context, dir, address string) (*exec.Cmd, error) {
	if sub.isPython() {
		python, err := pythonCommand(ctx, sub.args)
		if err != nil {
			return nil, err
		}
		args := append([]string{"-m", "raygo._submit", sub.runtimeEnv}, sub.args...)
		c := exec.CommandContext(ctx, python[0], args...)
		c.Env = os.Environ()
		return c, nil
	}
	binary := filepath.Join(dir, programName(sub.args[0]))
	err := sub.build(ctx, sub.args[0], binary)
	platforms, byName := sub.platforms, len(sub.platforms) > 0
	if err == nil && !byName {
		platforms, err = clusterPlatforms(ctx, address)
	}
	if err != nil {
		return nil, err
	}
	folder := filepath.Join(dir, ".folder")
	if err := sub.packFolder(ctx, folder); err != nil {
		return nil, err
	}
	others, err := sub.builds(ctx, sub.args[0], binary, platforms, byName)
	c := exec.CommandContext(ctx, binary, sub.args[1:]...)
	c.Env = append(os.Environ(), ipc.FolderVariable+"="+folder)
	if others != "" {
		c.Env = append(c.Env, others)
	}
	return c, err
}
