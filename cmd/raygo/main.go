// Command raygo runs programs on a cluster and shows what their tasks do. Run 'raygo --help' for
// its commands.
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
	"github.com/raygo/raygo/cmd/raygo/internal/fleet"
	"github.com/raygo/raygo/internal/hangup"
	"github.com/raygo/raygo/node"
)

// Exit codes of raygo.
const (
	exitDone   = 0
	exitFailed = 1
	exitUsage  = 2
	exitNoPeer = 3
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

// errUsage is wrapped by errors about how a command was called.
var errUsage = errors.New("bad usage")

type usageError struct{ cause error }

func (e usageError) Error() string   { return e.cause.Error() }
func (e usageError) Unwrap() []error { return []error{errUsage, e.cause} }

func usagef(format string, args ...any) error { return usageError{fmt.Errorf(format, args...)} }

// exitCode is an error that only sets the exit code. Its cause has already been printed.
type exitCode int

func (c exitCode) Error() string { return fmt.Sprintf("exit code %d", int(c)) }

// run is main with its arguments and streams passed in. It returns the exit code.
func run(ctx context.Context, args []string, out, errOut io.Writer) int {
	cmd, started := newCommand(out, errOut)
	cmd.SetArgs(args)
	err := cmd.ExecuteContext(ctx)
	var code exitCode
	switch {
	case err == nil:
		return exitDone
	case errors.As(err, &code):
		return int(code)
	}
	fmt.Fprintf(errOut, "raygo: %s\n", err)
	switch {
	case !started(), errors.Is(err, errUsage), errors.Is(err, ask.ErrAddress), errors.Is(err, node.ErrConfig):
		fmt.Fprintln(errOut, "Run 'raygo --help', or 'raygo COMMAND --help', for the commands and their flags.")
		return exitUsage
	case errors.Is(err, ask.ErrNoPeer):
		fmt.Fprintln(errOut, noPeerAdvice())
		return exitNoPeer
	}
	return exitFailed
}
