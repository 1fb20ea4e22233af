package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// Exit codes of raygo.
const (
	ExitDone   = 0
	ExitFailed = 1
	ExitUsage  = 2
	ExitNoPeer = 3
)

// ErrUsage is wrapped by errors about how a command was called.
var ErrUsage = errors.New("bad usage")

// Usage marks an error as one about how the command was called.
func Usage(cause error) error { return usageError{cause} }

// Usagef is Usage with the arguments of fmt.Errorf.
func Usagef(format string, args ...any) error { return Usage(fmt.Errorf(format, args...)) }

// usageError has the message of its cause, and matches both that cause and ErrUsage in errors.Is.
type usageError struct{ cause error }

func (e usageError) Error() string   { return e.cause.Error() }
func (e usageError) Unwrap() []error { return []error{ErrUsage, e.cause} }

// ExitError is an error that only sets the exit code. Its cause has already been printed.
type ExitError int

func (e ExitError) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

// SubcommandNeeded returns a usage error that lists the subcommands of cmd. It is the RunE of
// commands that only group others.
func SubcommandNeeded(cmd *cobra.Command, args []string) error {
	var names []string
	for _, c := range cmd.Commands() {
		names = append(names, c.Name())
	}
	if len(args) > 0 {
		return Usagef("unknown %q: raygo %s takes one of %s", args[0], cmd.Name(), strings.Join(names, ", "))
	}
	return Usagef("raygo %s takes one of %s", cmd.Name(), strings.Join(names, ", "))
}
