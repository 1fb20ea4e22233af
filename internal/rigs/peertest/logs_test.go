//go:build slow

package peertest_test

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

var printNumbered = raygo.Func1(printNumberedLines)

func numberedLine(i int) string { return fmt.Sprintf("%01000d", i) }

func printNumberedLines(_ context.Context, lines int) (int, error) {
	var all strings.Builder
	for i := range lines {
		all.WriteString(numberedLine(i) + "\n")
	}
	return os.Stdout.WriteString(all.String())
}

func TestOutputOfManyPagesArrivesOnceAndInOrder(t *testing.T) {
	t.Parallel()
	const lines = 5000 // more than one file has
	c := peertest.Cluster(t, 2)
	ctx, session, err := raygo.Init(t.Context(),
		raygo.Address("unix://"+c.Peer(0).Ready.Socket), raygo.LogToDriver(false))
	if err != nil {
		t.Fatal(err)
	}
	defer session.Close()
	if _, err := raygo.Get(ctx, printNumbered.Options(on(c.IDs()[1])).Remote(ctx, lines)); err != nil {
		t.Fatal(err)
	}
	for _, follow := range []bool{true, false} {
		next := 0
		err := c.Peer(0).Parts(&ipc.Query{Op: ipc.QueryLogs, ID: session.JobID(), Follow: follow},
			func(body []byte, _ bool) error {
				var chunk ipc.LogChunk
				if err := ipc.Unmarshal(body, &chunk); err != nil {
					return err
				}
				for _, line := range chunk.Lines {
					if line != numberedLine(next) {
						return fmt.Errorf("line %d is %s", next, strings.TrimLeft(line, "0"))
					}
					next++
				}
				if follow && next == lines {
					return session.Close() // which ends the following
				}
				return nil
			})
		if err != nil || next != lines {
			t.Errorf("follow %t: %d lines, %v", follow, next, err)
		}
	}
}
