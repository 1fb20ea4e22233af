// Command raygo runs programs on a cluster and shows what their tasks do. Run 'raygo --help' for
// its commands.
//
// This package only lists the commands (commands.go) and turns their errors into exit codes. Each
// family of commands is a package below internal whose name ends in cmd, and none imports another.
// Tests that run whole commands stay here, so that they share one build and their peers.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/bench"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/fleet"
	"github.com/raygo/raygo/cmd/raygo/internal/upcmd"
	"github.com/raygo/raygo/internal/hangup"
	"github.com/raygo/raygo/node"
)

func main() {
	serveTasks()
	fleet.Serve()
	bench.ServeRole()
	ctx, stop := signal.NotifyContext(context.Background(), hangup.And(os.Interrupt, syscall.SIGTERM)...)
	args := os.Args[1:]
	// Workers are started with their driver's command line. Ours need none of it, and that of raygo exec
	// may hold megabytes of inputs.
	os.Args = os.Args[:min(2, len(os.Args))]
	code := run(ctx, args, os.Stdout, os.Stderr)
	stop()
	os.Exit(code)
}

// run is main with its arguments and streams passed in. It returns the exit code.
func run(ctx context.Context, args []string, out, errOut io.Writer) int {
	cmd, started := newCommand(out, errOut)
	cmd.SetArgs(args)
	err := cmd.ExecuteContext(ctx)
	var code cli.ExitError
	switch {
	case err == nil:
		return cli.ExitDone
	case errors.As(err, &code):
		return int(code)
	}
	fmt.Fprintf(errOut, "raygo: %s\n", err)
	switch {
	case !started(), errors.Is(err, cli.ErrUsage), errors.Is(err, ask.ErrAddress), errors.Is(err, node.ErrConfig):
		fmt.Fprintln(errOut, "Run 'raygo --help', or 'raygo COMMAND --help', for the commands and their flags.")
		return cli.ExitUsage
	case errors.Is(err, ask.ErrNoPeer):
		fmt.Fprintln(errOut, upcmd.NoPeerAdvice())
		return cli.ExitNoPeer
	}
	return cli.ExitFailed
}
