// Package cli has what all commands of raygo share: the flags that each of them takes, the way from
// those flags to a peer, and the errors that decide the exit code. It knows no command.
package cli

import (
	"io"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/cmd/raygo/internal/ask"
)

// Flags are the flags that all commands take.
type Flags struct {
	Place
	Format string // one of show.Formats
}

// Printer prints to the streams of cmd, in the format that --format names.
func (f *Flags) Printer(cmd *cobra.Command) show.Printer {
	return show.Printer{Out: cmd.OutOrStdout(), Notes: cmd.ErrOrStderr(), Format: f.Format}
}

// Dial connects to the peer. For a remote peer it starts a bridge, which stops when the client is
// closed.
func (f *Flags) Dial(cmd *cobra.Command) (*ask.Client, error) {
	return f.Connect(cmd.Context())
}

// IsTerminal reports whether w is a terminal on which bars can be drawn.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok || os.Getenv("TERM") == "dumb" {
		return false
	}
	width, _, err := term.GetSize(int(f.Fd()))
	return err == nil && width > 0
}
