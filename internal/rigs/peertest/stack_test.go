//go:build slow

package peertest_test

import (
	"context"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

var spinning = raygo.Func0(spinForEver)

func spinForEver(ctx context.Context) (int, error) {
	go func() { <-ctx.Done() }()
	for { //nolint:staticcheck // a task that is stuck
	}
}

// Everybody sees that a task runs. Only who may use its job sees where it is, or reaches its debugger.
func TestTheStackOfAStuckTaskIsItsUsers(t *testing.T) {
	t.Parallel()
	_, peers := keyed(t)
	ann, bob := invited(t, peers[0], "client", "ann"), invited(t, peers[0], "client", "bob")
	ctx, s, err := raygo.Init(t.Context(), raygo.Address("unix://"+ann.Ready.Socket), raygo.CleanupTime(0))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	ref := spinning.Options(on(peers[1].Ready.ID)).Remote(ctx)
	defer raygo.Release(ref)
	seenBy := func(p *peertest.Peer, want string) (row ipc.StackRow) {
		waitFor(t, "a row with "+want, func() bool {
			var rows ipc.Rows[ipc.StackRow]
			p.Ask(t, &ipc.Query{Op: ipc.QueryStacks, ID: s.JobID()}, &rows)
			if rows.Total == 1 {
				row = rows.Rows[0]
			}
			return strings.Contains(row.Stack+row.Error, want)
		})
		return row
	}

	row := seenBy(ann, "spinForEver.func1")
	first, _, _ := strings.Cut(row.Stack, "\n\n")
	if row.TaskID != ref.ID()[:40] || !strings.Contains(first, "spinForEver(") ||
		strings.Count(row.Stack, "\n\n") != 1 {
		t.Errorf("its user sees %+v", row)
	}
	if row := seenBy(bob, "belongs to user ann"); row.Stack != "" {
		t.Errorf("another user sees %s", row.Stack)
	}
	turn := &ipc.Query{Op: ipc.QueryDebug, ID: row.TaskID, Debug: &ipc.DebugRequest{Peer: row.PeerID}}
	if err := ann.Asked(turn, &ipc.DebugState{}); err != nil {
		t.Errorf("its user asks for the debugger: %v", err)
	}
	if err := bob.Asked(turn, &ipc.DebugState{}); err == nil || !strings.Contains(err.Error(), "belongs to user ann") {
		t.Errorf("another user asks for the debugger: %v", err)
	}
}
