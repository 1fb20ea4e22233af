package debugcmd

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
	"os"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/raygo/raygo/cmd/raygo/internal/ask"
	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
)

func newProfile(s *cli.Flags) *cobra.Command {
	out, seconds := "", 10
	cmd := &cobra.Command{
		Use:   "profile [NAME]",
		Short: "Write a profile of this machine's peer, for 'go tool pprof'",
		Long: `Write a profile of this machine's peer to a file, for 'go tool pprof'.

NAME is cpu (the default), heap, allocs, goroutine, mutex, block or threadcreate. It
comes from the peer's HTTP port (raygo-peer --http). With the token, other programs
can fetch the same profiles at /debug/pprof/.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			name := "cpu"
			if len(args) > 0 {
				name = args[0]
			}
			if seconds < 1 {
				return cli.Usagef("--seconds %d: want at least 1", seconds)
			}
			if out == "" {
				out = name + ".pprof"
			}
			c, err := s.Dial(cmd)
			if err != nil {
				return err
			}
			defer c.Close()
			at, err := ask.One[ipc.HTTPAccess](cmd.Context(), c, ipc.Query{Op: ipc.QueryHTTP})
			if err != nil {
				return err
			}
			path := "/debug/pprof/" + url.PathEscape(name)
			if name == "cpu" {
				path = "/debug/pprof/profile?seconds=" + strconv.Itoa(seconds)
			}
			ctx, cancel := context.WithTimeout(cmd.Context(), metricsWait+time.Duration(seconds)*time.Second)
			defer cancel()
			return writeProfile(ctx, out, &at, path)
		},
	}
	cmd.Flags().StringVarP(&out, "output", "o", "", "`FILE` to write (default NAME.pprof)")
	cmd.Flags().IntVar(&seconds, "seconds", seconds, "length of a CPU profile")
	return cmd
}

// writeProfile downloads the URL path from of the peer's HTTP port into the file path. An earlier file stays if
// the download fails.
func writeProfile(ctx context.Context, path string, at *ipc.HTTPAccess, from string) error {
	var profile bytes.Buffer
	err := readHTTP(ctx, &profile, at, from)
	if err == nil {
		err = os.WriteFile(path, profile.Bytes(), 0o666)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	return nil
}
