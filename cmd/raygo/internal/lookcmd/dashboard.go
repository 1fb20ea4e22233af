package lookcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/ids"
	"github.com/raygo/raygo/cmd/raygo/internal/page"
	"github.com/raygo/raygo/internal/platform"
)

// Dashboard returns the command raygo dashboard.
func Dashboard(s *cli.Flags) *cobra.Command {
	port, browse := 0, true
	cmd := &cobra.Command{
		Use:   "dashboard [JOB]",
		Short: "Show the cluster in a browser: what runs where, what waits and why, what failed",
		Long: `Serve the cluster's dashboard and open it in the browser, until Ctrl-C. With a
JOB it opens on that job.

It is served on loopback. Its address contains a token made for this run.
The role read is enough to see a remote cluster.
`,
		Example: `  raygo dashboard --no-browser --port 8080   # then, elsewhere: ssh -L 8080:127.0.0.1:8080 HOST`,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if port < 0 || port > 65535 {
				return cli.Usagef("--port %d is not between 0 and 65535", port)
			}
			return serveDashboard(cmd, s, args, port, browse)
		},
	}
	cmd.Flags().IntVar(&port, "port", port, "serve on port `N` of 127.0.0.1 (default any free port)")
	noBrowser := cmd.Flags().Bool("no-browser", false, "only print the address")
	cmd.PreRun = func(*cobra.Command, []string) { browse = !*noBrowser }
	return cmd
}

// serveDashboard serves the page until it is interrupted.
func serveDashboard(cmd *cobra.Command, s *cli.Flags, args []string, port int, browse bool) (err error) {
	ctx, notes := cmd.Context(), cmd.ErrOrStderr()
	c, err := s.DialHistory(cmd, args)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	view, err := firstView(ctx, c, args)
	if err != nil {
		return err
	}
	p, err := page.Serve(ctx, "unix://"+c.Socket, port)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, p.Close()) }()
	fmt.Fprintln(cmd.OutOrStdout(), p.URL+view)
	fmt.Fprintln(notes, "Serving the dashboard. Press Ctrl-C to stop.")
	if browse {
		openBrowser(notes, p.Pass+view)
	}
	p.Wait(ctx)
	return nil
}

// firstView returns the view that the page opens on: the job in args, if any.
func firstView(ctx context.Context, c *ask.Client, args []string) (string, error) {
	if len(args) == 0 {
		return "", nil
	}
	id, err := ids.Resolve(ctx, c, args[0], ids.Jobs)
	return "#/overview?job=" + id, err
}

// openBrowser opens url in the user's browser, which may outlive this command.
func openBrowser(notes io.Writer, url string) {
	opener, hasScreen := platform.Opener()
	open, err := exec.LookPath(opener)
	switch {
	case !hasScreen:
		fmt.Fprintln(notes, "No display found: open the address in a browser. From another machine, first: "+
			"ssh -L PORT:127.0.0.1:PORT, with the port of the address.")
	case err != nil:
		fmt.Fprintln(notes, opener+" was not found: open the address in a browser.")
	default:
		c := exec.Command(open, url)
		c.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // Ctrl-C is not for the browser
		go func() {
			// Nothing waits for this goroutine: xdg-open may run as long as the browser.
			if c.Run() != nil {
				fmt.Fprintln(notes, "The browser did not start: open the address yourself.")
			}
		}()
	}
}
