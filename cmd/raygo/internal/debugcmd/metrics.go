package debugcmd

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/plaintext"
)

// metricsWait is how long the peer's HTTP port may take to answer.
const metricsWait = 30 * time.Second

// Metrics returns the command raygo metrics.
func Metrics(s *cli.Flags) *cobra.Command {
	access := false
	cmd := &cobra.Command{
		Use:   "metrics",
		Short: "Print the metrics of this machine's peer, or a scrape configuration for Prometheus",
		Long: `Print the metrics of this machine's peer in the Prometheus text format.

The peer serves them on its HTTP port (raygo-peer --http), which needs a token.
The user that runs Prometheus must be able to read the token file, or a copy.`,
		Example: `  raygo metrics --access >> prometheus.yml`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := s.Dial(cmd)
			if err != nil {
				return err
			}
			defer c.Close()
			at, err := ask.One[ipc.HTTPAccess](cmd.Context(), c, ipc.Query{Op: ipc.QueryHTTP})
			if err != nil {
				return err
			}
			if access {
				return s.Printer(cmd).Value(at, func(w io.Writer) { printAccess(w, &at) })
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), metricsWait)
			defer cancel()
			var metrics bytes.Buffer
			if err := readHTTP(ctx, &metrics, &at, "/metrics"); err != nil {
				return err
			}
			_, err = io.WriteString(cmd.OutOrStdout(), plaintext.Of(metrics.String()))
			return err
		},
	}
	cmd.Flags().BoolVar(&access, "access", false, "print the address, token and scrape configuration instead")
	return cmd
}

// printAccess prints a scrape configuration for Prometheus. Other ways to reach the port come first, as YAML comments.
func printAccess(w io.Writer, at *ipc.HTTPAccess) {
	if at.Page != "" {
		fmt.Fprintf(w, "# in a browser of this machine: %s\n", at.Page)
	}
	fmt.Fprintf(w, `# curl -H 'Authorization: Bearer %s' http://%s/metrics
scrape_configs:
  - job_name: raygo
    authorization: {credentials_file: %q}
    static_configs: [{targets: [%q]}]
`, at.Token, at.Addr, at.File, at.Addr)
}

// readHTTP writes what the peer's HTTP port answers at a path.
func readHTTP(ctx context.Context, w io.Writer, at *ipc.HTTPAccess, path string) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+at.Addr+path, nil)
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+at.Token)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return fmt.Errorf("ask the peer's HTTP port: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		why, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
		return fmt.Errorf("ask the peer's HTTP port at %s: %s: %s", at.Addr, resp.Status, bytes.TrimSpace(why))
	}
	_, err = io.Copy(w, resp.Body)
	return err
}
