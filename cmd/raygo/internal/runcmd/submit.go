package runcmd

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/builds"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// submission holds the arguments and flags of raygo submit.
type submission struct {
	building
	// args are the program and its arguments.
	args []string
	kind programKind
	// script has the settings that are sent with the job, whatever the kind of its program.
	script ipc.Script
	// These five are the flags --platform, --metadata, --tags, --runtime-env and --working-dir.
	platforms  []string
	metadata   []string
	tags       string
	runtimeEnv string
	workingDir string
	// python is the version of Python that the job needs, such as "3.12", or "" if it needs none.
	// The method command sets it.
	python string
}

// Submit returns the command raygo submit.
func Submit(s *cli.Flags) *cobra.Command {
	sub := &submission{script: ipc.Script{Custom: map[string]model.Quantity{}, Metadata: map[string]string{}}}
	cmd := &cobra.Command{
		Use:   "submit [flags] PACKAGE|SCRIPT.py|-- COMMAND [ARGUMENT]...",
		Short: "Run a program on the cluster, without this machine, and print its job's ID",
		Long: `Run a Python script, a Go program or any command on the cluster, and print the ID
of its job. Follow it with 'raygo logs -f', 'raygo wait' and 'raygo fetch'.
It runs on this machine only if no other can run it, with a warning.

A script runs in a copy of its folder, and may say "import ray". A command takes
the current directory along. So does a Go program, which is built as by 'raygo run'.

With --restarts the program starts again from its beginning when its machine dies
or its process is killed. Two copies never run at once. Memoized calls that had
finished do not run again. A program that ends by itself is not started again,
whatever its exit code.`,
		Example: `  raygo submit train.py --epochs 3
  raygo submit --restarts 2 --runtime-env '{"pip": "requirements.txt"}' train.py
  raygo submit --num-gpus 1 --stop-timeout 2m -- bash train.sh
  raygo wait "$(raygo submit ./cmd/mine)"`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			sub.args, sub.notes, sub.kind = args, cmd.ErrOrStderr(), kindOf(args[0], cmd.ArgsLenAtDash() == 0)
			_, err := sub.wholeRuntimeEnv()
			if err = cmp.Or(sub.check(), err); err != nil {
				return err
			}
			id, err := sub.submit(cmd.Context(), &s.Place)
			if err != nil {
				return err
			}
			if cli.IsTerminal(sub.notes) {
				fmt.Fprintf(sub.notes, "raygo: follow its output: raygo logs %s -f; wait for it: raygo wait %[1]s\n",
					id)
			}
			return s.Printer(cmd).Value(map[string]string{"job_id": id}, func(w io.Writer) { fmt.Fprintln(w, id) })
		},
	}
	sub.addFlags(cmd.Flags())
	return cmd
}

// submit submits the job and returns its ID. A peer accepts a program only from a process that runs
// it, so submit starts the program with variables that make it submit itself instead of running.
// The program writes the job's ID into a file.
func (sub *submission) submit(ctx context.Context, at *cli.Place) (id string, err error) {
	dir, remove, err := node.TempDir()
	if err != nil {
		return "", fmt.Errorf("create a directory for the program: %w", err)
	}
	cleanUp := func(step func() error) {
		if failed := step(); failed != nil && err == nil {
			fmt.Fprintln(sub.notes, "raygo: warning:", failed) // the job runs, so the command has not failed
		} else {
			err = errors.Join(err, failed)
		}
	}
	defer cleanUp(remove)
	h, err := cli.FindPeer(ctx, at)
	if err != nil {
		return "", fmt.Errorf("a submitted job needs a peer that outlives this command: %w", err)
	}
	defer cleanUp(h.Stop) // a bridge hands the job over
	peer, err := ask.Dial(ctx, h.Address)
	if err != nil {
		return "", err
	}
	defer peer.Close()
	sub.script.Elsewhere = canGrow(peer.Peer)
	c, err := sub.command(ctx, dir, h.Address, peer)
	if err != nil {
		return "", err
	}
	answer := filepath.Join(dir, ".job")
	c.Env = append(c.Env, ask.Variable+"="+h.Address, raygo.PlaceEnv+"=told",
		ipc.SubmitVariable+"="+answer, ipc.RestartsVariable+"="+strconv.Itoa(sub.script.Restarts),
		ipc.SettingsVariable+"="+hex.EncodeToString(ipc.Marshal(&sub.script)))
	c.Stdout, c.Stderr = sub.notes, sub.notes // stdout has the ID alone
	ran := c.Run()
	written, unread := os.ReadFile(answer)
	switch {
	case unread == nil:
		if ran != nil {
			if err := sub.settleUnsafe(ctx, peer, h.IsBridge(), string(written), ran); err != nil {
				return "", err
			}
		}
		sub.warn(ctx, peer, string(written))
		return string(written), nil
	case ran != nil:
		return "", fmt.Errorf("%s was not submitted: %w", sub.args[0], ran)
	}
	return "", fmt.Errorf("%s was not submitted: it ended without calling raygo.Main or raygo.Init", sub.args[0])
}

// command makes the process that submits the program to a peer. It may build into dir.
func (sub *submission) command(ctx context.Context, dir, address string, peer *ask.Client) (*exec.Cmd, error) {
	if sub.kind == goPackage {
		return sub.goCommand(ctx, dir, address)
	}
	sub.leaveOutsideWorkingDir()
	python, err := findPython(ctx, sub.args[0])
	if sub.kind == anyCommand && sub.runtimeEnv == "" && (err != nil || lacksPython(ctx, peer)) {
		if err := builds.Offer(ctx, address, sub.notes); err != nil {
			return nil, err
		}
		return sub.carrier(ctx, dir)
	}
	if err != nil {
		return nil, err
	}
	sub.python = pythonVersion(ctx, python)
	runtimeEnv, err := sub.wholeRuntimeEnv()
	c := exec.CommandContext(ctx, python, append([]string{"-m", "raygo._submit", runtimeEnv}, sub.args...)...)
	c.Env = os.Environ()
	return c, err
}

// carrier returns a process of this binary that submits a shell command, with the files of its
// folder. It is used where this machine or the cluster lacks the Python that normally does that.
func (sub *submission) carrier(ctx context.Context, dir string) (*exec.Cmd, error) {
	folder, err := sub.commandFolder(ctx, dir)
	if err != nil {
		return nil, err
	}
	self, err := platform.Executable()
	if err != nil {
		return nil, err
	}
	variable, err := folderVariable(dir, folder)
	c := exec.CommandContext(ctx, self)
	c.Env = append(os.Environ(), variable)
	return c, err
}

// goCommand builds a Go program into dir for all platforms that are needed, and returns the process
// in which it submits itself.
func (sub *submission) goCommand(ctx context.Context, dir, address string) (*exec.Cmd, error) {
	binary := filepath.Join(dir, programName(sub.args[0]))
	err := sub.build(ctx, sub.args[0], binary)
	platforms, byName := sub.platforms, len(sub.platforms) > 0
	if err == nil && !byName {
		platforms, err = builds.Platforms(ctx, address)
	}
	if err != nil {
		return nil, err
	}
	folder, err := sub.programFolder(ctx, dir)
	if err != nil {
		return nil, err
	}
	variable, err := folderVariable(dir, folder)
	if err != nil {
		return nil, err
	}
	others, err := sub.builds(ctx, sub.args[0], binary, platforms, byName)
	c := exec.CommandContext(ctx, binary, sub.args[1:]...)
	c.Env = append(os.Environ(), variable)
	if others != "" {
		c.Env = append(c.Env, others)
	}
	return c, err
}
