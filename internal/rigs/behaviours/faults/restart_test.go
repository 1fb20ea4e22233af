//go:build slow

package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

var drawLot = raygo.Func1(drawLotFn)

func drawLotFn(context.Context, int) (int64, error) { return rand.Int64(), nil }

// behaviour 144: kill -9 of all peers at once. What was seen stays, and what waited runs. Later two
// of the three go for good, and a person lets the last one go on.
func TestADetachedJobOutlivesAllItsPeers(t *testing.T) {
	t.Parallel()
	flags := []string{"--job-log", "sync"}
	c := peertest.Cluster(t, 3, peertest.Options{Each: func(int) []string { return flags }})
	ctx, s := c.Peer(0).Session(t, raygo.Detached())
	job := s.JobID()
	c.Peer(0).FollowedOwner(job, 2)
	peertest.Await(ctx, t, square.Options(peertest.On(c.IDs()[1])).Remote(ctx, 1)) // so the program is on disk
	waiting := square.Options(raygo.Resource("later", 1)).Remote(ctx, 7).ID()
	ref := drawLot.Options(peertest.On(c.IDs()[1])).Remote(ctx, 0)
	lot := ref.ID()
	seen, err := raygo.Get(ctx, ref)
	if err != nil {
		t.Fatal(err)
	}
	killTogether(c.Peer(0), c.Peer(1), c.Peer(2))
	flags = append(flags, "--resources", "later=1")
	for i := range 3 {
		c.Peer(i).Start()
	}
	c.Meet()
	goesOn := func() {
		t.Helper()
		ctx, _ := c.Peer(1).Session(t, raygo.Attach(job))
		if v, err := raygo.Get(ctx, raygo.RefOf[int64](ctx, lot)); err != nil || v != seen {
			t.Fatalf("the value that was seen as %d: %d, %v", seen, v, err)
		}
		if v, err := raygo.Get(ctx, raygo.RefOf[int](ctx, waiting)); err != nil || v != 49 {
			t.Fatalf("the call that waited: %d, %v", v, err)
		}
	}
	c.Peer(1).FollowedOwner(job, 2)
	goesOn()

	killTogether(c.Peer(0), c.Peer(2))
	recoverAt(t, c.Peer(1), job)
	goesOn()
}

// recoverAt does what raygo recover does, once the job waits at a peer.
func recoverAt(t *testing.T, p *peertest.Process, job string) {
	t.Helper()
	var jobs []ipc.WaitingJob
	peertest.Eventually(t, "the job waits for a majority", func() bool {
		p.Ask(&ipc.Query{Op: ipc.QueryRecover}, &jobs)
		return len(jobs) == 1
	})
	p.Ask(&ipc.Query{Op: ipc.QueryRecover, ID: job}, &jobs)
}

// killTogether stops all peers first, so that none of them sees another die.
func killTogether(peers ...*peertest.Process) {
	for _, p := range peers {
		p.Pause()
	}
	for _, p := range peers {
		p.Kill()
	}
}

// behaviours 96, 144: the owner drains at once, when nobody else can have the program yet.
func TestADrainWaitsUntilTheProgramHasMoved(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 2, peertest.Options{CPUs: 1, Args: []string{"--drain-timeout", "5m"}})
	_, s := c.Peer(0).Session(t, raygo.Detached())
	job := s.JobID()
	c.Peer(0).Drain()
	ctx, _ := c.Peer(1).Session(t, raygo.Attach(job))
	if v, err := raygo.Get(ctx, square.Remote(ctx, 3)); err != nil || v != 9 {
		t.Fatalf("%d, %v", v, err)
	}
}

func TestADetachedJobResumesAfterAKillRightAtItsStart(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 1)
	ctx, s := c.Peer(0).Session(t, raygo.Detached())
	var jobs ipc.Rows[ipc.JobRow]
	c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryJobs}, &jobs)
	if len(jobs.Rows) != 1 || jobs.Rows[0].CID == "" {
		t.Fatalf("the job has begun before its program is stored: %+v", jobs.Rows)
	}
	peertest.Await(ctx, t, square.Remote(ctx, 1))
	c.Peer(0).Kill()
	c.Peer(0).Start()
	ctx, _ = c.Peer(0).Session(t, raygo.Attach(s.JobID()))
	peertest.Await(ctx, t, square.Remote(ctx, 3))
}

// behaviour 144: the job waits and says so, and its log has all that it answers afterwards.
func TestADetachedJobOutlivesAFullDisk(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 1)
	ctx, s := c.Peer(0).Session(t, raygo.Detached())
	peertest.Await(ctx, t, square.Remote(ctx, 1))
	log, full := filepath.Join(c.Dir(), "0", "detached", s.JobID()+".log"), filepath.Join(c.Dir(), "full")
	kept := filepath.Join(c.Dir(), "kept")
	if err := errors.Join(os.Link(log, kept), os.Symlink("/dev/full", full), os.Rename(full, log)); err != nil {
		t.Fatal(err)
	}
	ref := drawLot.Remote(ctx, 0)
	lot := ref.ID()
	peertest.Eventually(t, "the status warns of the disk", func() bool {
		var status ipc.ClusterStatus
		c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryStatus}, &status)
		return strings.Contains(fmt.Sprint(status.Warnings), "cannot write the logs of detached jobs")
	})
	if err := os.Rename(kept, log); err != nil {
		t.Fatal(err)
	}
	seen, err := raygo.Get(ctx, ref)
	if err != nil {
		t.Fatal(err)
	}
	job := s.JobID()
	c.Peer(0).Kill()
	c.Peer(0).Start()
	ctx, _ = c.Peer(0).Session(t, raygo.Attach(job))
	if v, err := raygo.Get(ctx, raygo.RefOf[int64](ctx, lot)); err != nil || v != seen {
		t.Fatalf("the value that was seen as %d: %d, %v", seen, v, err)
	}
}
