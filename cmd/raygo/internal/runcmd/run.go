package runcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/builds"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/page"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// Run returns the command raygo run.
func Run(s *cli.Flags) *cobra.Command {
	tags, race, show := "", false, false
	var platforms []string
	cmd := &cobra.Command{
		Use:   "run [flags] PACKAGE|SCRIPT.py [ARGUMENT]...",
		Short: "Build a program and run it as the driver, with a private peer if none runs",
		Long: `Build a Go program and run it as the driver of a job. Its standard input and
output are yours, signals reach it, and its exit code is raygo's. If no peer runs,
raygo starts one for the program and removes it afterwards.

Under srun, the nodes of the step become one cluster and the program runs once.

The program is built for this platform and for the platforms of all other peers.
Use --platform to add one for peers that will join later. A program in pure Go is
linked statically, so it runs on any Linux, unless you set $CGO_ENABLED. To use cgo
for another platform, name its C compiler in a variable such as $CC_FOR_linux_arm64.

A file that ends in .py is run by the python3 on PATH, which needs the package
raygo. The script may say "import ray".`,
		Example: `  raygo run ./cmd/mine --input data.csv
  raygo run train.py --epochs 3`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			named, err := parsePlatforms(platforms)
			if err != nil {
				return err
			}
			b := &building{notes: cmd.ErrOrStderr()}
			if tags != "" {
				b.flags = append(b.flags, "-tags", tags)
			}
			if race {
				if len(named) > 0 {
					return cli.Usagef(
						"--race and --platform: the race detector needs cgo, and builds for other platforms have none")
				}
				b.flags = append(b.flags, "-race")
			}
			if strings.HasSuffix(args[0], ".py") && len(b.flags)+len(named) > 0 {
				return cli.Usagef("--tags, --race and --platform are for Go programs, and %s is Python", args[0])
			}
			return inStep(cmd.Context(), s, b.notes, func() error { return b.run(cmd.Context(), s, args, named, show) })
		},
	}
	cmd.Flags().SetInterspersed(false) // what follows PACKAGE is the program's
	cmd.Flags().StringVar(&tags, "tags", "", "build `TAGS`, as for go build")
	cmd.Flags().StringSliceVar(&platforms, "platform", nil,
		"also build for `OS/ARCH`, such as linux/arm64 (default the platforms of the cluster's peers)")
	cmd.Flags().BoolVar(&show, "dashboard", false,
		"serve the dashboard and print its address; on a terminal it stays until Ctrl-C")
	cmd.Flags().BoolVar(&race, "race", false, "build with the race detector")
	return cmd
}

// run builds the program that args begin with, unless it is a Python script, and runs it as the
// driver. platforms are those of --platform. If show is set, it serves the dashboard meanwhile.
func (b *building) run(ctx context.Context, s *cli.Flags, args, platforms []string, show bool) (err error) {
	dir, remove, err := node.TempDir()
	if err != nil {
		return fmt.Errorf("create a directory for the program: %w", err)
	}
	defer func() { err = errors.Join(err, remove()) }()
	binary := filepath.Join(dir, programName(args[0]))
	command, script := append([]string{binary}, args[1:]...), strings.HasSuffix(args[0], ".py")
	if script {
		command, err = pythonCommand(ctx, args)
	} else {
		err = b.build(ctx, args[0], binary)
	}
	if err != nil {
		return err
	}
	h, err := cli.HostPeer(ctx, &s.Place, b.notes)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, h.Stop()) }()
	byName := len(platforms) > 0
	if !byName && !script {
		if platforms, err = builds.Platforms(ctx, h.Address); err != nil {
			return err
		}
	}
	where := h.Where()
	if show {
		where = "told" // the dashboard's address is printed instead
	}
	env := append(os.Environ(), ask.Variable+"="+h.Address, raygo.PlaceEnv+"="+where)
	others, err := b.builds(ctx, args[0], binary, platforms, byName)
	if err != nil {
		return err
	}
	if others != "" {
		env = append(env, others)
	}
	if !show {
		return runDriver(ctx, command[0], command[1:], env)
	}
	p, err := page.Serve(ctx, h.Address, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Close()) }()
	fmt.Fprintln(b.notes, "raygo: dashboard:", p.URL)
	err = runDriver(ctx, command[0], command[1:], env)
	if ctx.Err() == nil && cli.IsTerminal(b.notes) { // do not block a script
		fmt.Fprintf(b.notes, "raygo: the program ended%s; the page stays until Ctrl-C: %s\n", endedHow(err), p.URL)
		p.Wait(ctx)
	}
	return err
}

// endedHow describes a non-zero exit code, or returns "".
func endedHow(err error) string {
	if code, ok := errors.AsType[cli.ExitError](err); ok {
		return fmt.Sprintf(" with exit code %d", code)
	}
	return ""
}

// goBuild builds with the go command on PATH; the compiler's complaints go to
// errOut as they are.
func goBuild(ctx context.Context, args, env []string, errOut io.Writer) error {
	c := exec.CommandContext(ctx, "go", args...)
	c.Env = env
	c.Stdout, c.Stderr = errOut, errOut
	err := c.Run()
	var exit *exec.ExitError
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.As(err, &exit):
		return fmt.Errorf("go build %s: the program does not build", args[len(args)-1])
	case errors.Is(err, exec.ErrNotFound):
		return errors.New("there is no go command on PATH to build the program with: " +
			"install Go, or build the program elsewhere and start it directly")
	}
	return fmt.Errorf("go build: %w", err)
}

// programName is the name that go build would give the program.
func programName(pkg string) string {
	abs, err := filepath.Abs(pkg)
	if strings.HasPrefix(pkg, ".") && err == nil {
		pkg = abs
	}
	pkg, _, _ = strings.Cut(pkg, "@")
	name := strings.TrimSuffix(filepath.Base(pkg), ".go")
	if name == "" || name == "/" || name == "." || name == "..." {
		return "program"
	}
	return name
}
