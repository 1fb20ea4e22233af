// Package cli contains the code that all raygo commands share: their common flags, the code that finds a peer from
// those flags, and the errors that decide the exit code. It depends on no command.
//
// Commands talk to a peer only through its Unix socket. To reach a remote cluster they start a bridge: a peer inside
// the command's own process that connects to the cluster and offers no resources.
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

// DialCluster connects to the peer that the flags name. For a remote peer it starts a bridge, a peer in
// this process that forwards to the cluster. The bridge stops when the client is closed.
func (f *Flags) DialCluster(cmd *cobra.Command) (*ask.Client, error) {
	return f.connectOrParent(cmd.Context())
}

// IsTerminal reports whether w is a terminal of known width on which progress bars can be drawn.
func IsTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	if !ok || os.Getenv("TERM") == "dumb" {
		return false
	}
	width, _, err := term.GetSize(int(f.Fd()))
	return err == nil && width > 0
}
