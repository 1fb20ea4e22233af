package behaviours

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var (
	grow    *raygo.Task2[int, int, uint64]
	digest  = raygo.Func2(digestFn)
	rubbish = raygo.Func1(rubbishFn)
)

func init() { grow = raygo.Func2(growFn, raygo.MaxRetries(-1)) }

// growFn is a tree of tasks: it puts a large value, has a child digest it, two
// more grow on, and another make a value that it reads itself.
func growFn(ctx context.Context, seed, depth int) (uint64, error) {
	blob, err := raygo.Put(ctx, blobOf(seed, blobSize))
	if err != nil {
		return 0, err
	}
	parts := []raygo.Ref[uint64]{digest.Options(raygo.MaxRetries(-1)).RemoteArgs(ctx, blob, raygo.Val(seed))}
	if depth > 0 {
		parts = append(parts, grow.Remote(ctx, 2*seed, depth-1), grow.Remote(ctx, 2*seed+1, depth-1))
	}
	made, err := raygo.Get(ctx, makeBlob.Options(raygo.MaxRetries(-1)).Remote(ctx, seed+1, blobSize))
	if err != nil {
		return 0, err
	}
	sum := digestOf(made, seed)
	all, err := raygo.GetAll(ctx, parts)
	for _, v := range all {
		sum = sum*31 + v
	}
	return sum, err
}

func digestFn(_ context.Context, b []byte, seed int) (uint64, error) { return digestOf(b, seed), nil }

func digestOf(b []byte, seed int) uint64 {
	h := fnv.New64a()
	_ = binary.Write(h, binary.BigEndian, int64(seed))
	_, _ = h.Write(b)
	return h.Sum64()
}

// grown is what growFn comes to.
func grown(seed, depth int) uint64 {
	sum := digestOf(blobOf(seed+1, blobSize), seed)
	sum = sum*31 + digestOf(blobOf(seed, blobSize), seed)
	if depth > 0 {
		sum = sum*31 + grown(2*seed, depth-1)
		sum = sum*31 + grown(2*seed+1, depth-1)
	}
	return sum
}

// mostKills bounds the kills of one run: a machine that is slow with starting
// processes would otherwise do nothing else.
const mostKills = 80

// killer kills workers of a peer at random moments until it is stopped or has
// killed mostKills.
type killer struct {
	stop   chan struct{}
	ended  sync.WaitGroup
	killed []int
}

func startKiller(p *peertest.Peer, seed uint64) *killer {
	k := &killer{stop: make(chan struct{})}
	rng := rand.New(rand.NewPCG(seed, 1))
	k.ended.Go(func() {
		for len(k.killed) < mostKills {
			select {
			case <-k.stop:
				return
			case <-time.After(time.Duration(5+rng.IntN(60)) * time.Millisecond): // the moments are what is tested
			}
			pids := []int{}
			for pid := range p.Account().PIDs {
				pids = append(pids, pid)
			}
			if len(pids) == 0 {
				continue
			}
			slices.Sort(pids)
			pid := pids[rng.IntN(len(pids))]
			if syscall.Kill(pid, syscall.SIGKILL) == nil {
				k.killed = append(k.killed, pid)
			}
		}
	})
	return k
}

func (k *killer) end() int {
	close(k.stop)
	k.ended.Wait()
	return len(k.killed)
}

// readBlobs reads a stream whose producer may be killed at any item: each comes
// exactly once.
func readBlobs(t *testing.T, ctx context.Context, n int) {
	i := 0
	for b, err := range blobs.Options(raygo.MaxRetries(-1)).Remote(ctx, n, blobSize).Values(ctx) {
		if err != nil || len(b) != blobSize || b[0] != byte(i) {
			t.Errorf("item %d: %d bytes, %v", i, len(b), err)
			return
		}
		i++
	}
	if i != n {
		t.Errorf("%d items of %d", i, n)
	}
}

// rubbishFn writes what is no frame into each of its sockets.
func rubbishFn(_ context.Context, junk []byte) (int, error) {
	fds, err := os.ReadDir("/dev/fd")
	if err != nil {
		return 0, err
	}
	for _, fd := range fds {
		if info, err := os.Stat("/dev/fd/" + fd.Name()); err == nil && info.Mode().Type() == os.ModeSocket {
			n, _ := strconv.Atoi(fd.Name())
			_, _ = syscall.Write(n, junk)
		}
	}
	select {}
}

// A worker that writes rubbish is ended; its task fails, all others go on.
func TestWorkerWritesRubbish(t *testing.T) {
	p := peertest.Start(t, node.Config{})
	ctx := p.Driver()
	for name, junk := range map[string][]byte{
		"zeros":     make([]byte, 64),
		"too large": {0xff, 0xff, 0xff, 0xff, 1, 2, 3},
		"text":      []byte(strings.Repeat("GET / HTTP/1.1\r\n", 100)),
		"no task":   ipc.AppendResult(nil, &ipc.Result{Task: model.NewTaskID(model.NewJobID(), 7, 7), Award: 3}),
	} {
		t.Run(name, func(t *testing.T) {
			bad := rubbish.Options(raygo.MaxRetries(0)).Remote(ctx, junk)
			for i := range 50 {
				if v, err := raygo.Get(ctx, square.Remote(ctx, i)); err != nil || v != i*i {
					t.Fatalf("beside it: %d, %v", v, err)
				}
			}
			if name == "no task" { // believed to be late, and ignored
				eventually(t, "it runs", func() bool { return states(t, p, "rubbishFn")["RUNNING"] == 1 })
				if out, err := raygo.Cancel(ctx, bad, raygo.Force()); err != nil || out != raygo.Stopped {
					t.Fatalf("cancel: %v, %v", out, err)
				}
				return
			}
			if _, err := raygo.Get(ctx, bad); !errors.Is(err, raygo.ErrWorkerCrashed) {
				t.Fatalf("get: %v", err)
			}
		})
	}
	eventually(t, "everything is free", func() bool { a := p.Account(); return a.Free["CPU"] == 2 && a.Tasks == 0 })
}

// A task whose worker is killed while it waits for room in the store is tried
// again, and gets the room that its first attempt was waiting for. behaviours 103
// and 140
func TestKilledWhileItWaitsForRoom(t *testing.T) {
	peertest.NeedsOwnPeers(t, "its puts must fill the store of the only worker")
	p := peertest.Start(t, node.Config{CPUs: 1, ObjectStoreMemory: smallStore, SpillDir: "off"})
	ctx := p.Driver()
	refs := putBlobs(t, ctx, 7, 1<<20)
	made := makeBlob.Options(raygo.MaxRetries(-1)).Remote(ctx, 77, 4<<20)
	killed := map[int]bool{}
	for range 3 {
		eventually(t, "a worker waits for room", func() bool {
			a := p.Account()
			for pid := range a.PIDs {
				if a.Store.Waiting > 0 && !killed[pid] && len(a.PIDs) == 1 {
					killed[pid] = true
					return syscall.Kill(pid, syscall.SIGKILL) == nil
				}
			}
			return false
		})
	}
	eventually(t, "another waits, and has lent its CPU", func() bool {
		a := p.Account()
		for pid := range a.PIDs {
			if killed[pid] {
				return false
			}
		}
		return a.Store.Waiting == 1 && len(a.PIDs) == 1 && a.Free["CPU"] == 1
	})
	for _, r := range refs {
		raygo.Release(r)
	}
	b, err := raygo.Get(ctx, made)
	if err != nil || !bytes.Equal(b, blobOf(77, 4<<20)) {
		t.Fatalf("%d bytes, %v", len(b), err)
	}
}
