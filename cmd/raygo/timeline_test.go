//go:build slow

package main

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

// Owner and executor both keep an attempt. The stream once counted it twice when they forgot it.
func TestTheStreamCountsAForgottenAttemptOnce(t *testing.T) {
	c := peertest.Cluster(t, 2, peertest.Options{Args: []string{"--max-events", "10"}})
	ctx, began := c.Peer(0).Driver(), time.Now()
	there := numberTask.Options(raygo.Strategy(raygo.NodeAffinity(c.IDs()[1], false)))
	for i := range 25 {
		if _, err := raygo.Get(ctx, there.Remote(ctx, i)); err != nil {
			t.Fatal(err)
		}
	}
	var s ipc.Stream
	c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryStream, From: began}, &s)
	if s.Missing != 25-10 {
		t.Errorf("of 25 attempts 10 are kept, and %d are said to be forgotten", s.Missing)
	}
}
