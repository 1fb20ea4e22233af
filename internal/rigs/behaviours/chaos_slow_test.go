//go:build slow

package behaviours

import (
	"bytes"
	"net"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// Workers are killed at random moments while trees of tasks put and pass large
// values through a store that is too small for them. Every value is right, every
// resource is back, nothing is left. behaviours 70, 103, 104, 140, 141, 149 and 190
func TestChaos(t *testing.T) {
	peertest.NeedsDriver(t, "it would kill its own actor")
	const trees, depth = 12, 3 // 12 trees of 15 tasks with two children each: 540 tasks
	for seed := range testmode.Seeds(2) {
		t.Run(strconv.Itoa(int(seed)), func(t *testing.T) {
			p, spilled := spillPeer(t, node.Config{})
			var all []int
			t.Run("driver", func(t *testing.T) {
				ctx := p.DriverFor(t)
				k := startKiller(p, seed)
				defer func() { all = k.killed }()
				refs := make([]raygo.Ref[uint64], trees)
				for i := range refs {
					refs[i] = grow.Remote(ctx, i+1, depth)
				}
				var streams sync.WaitGroup
				for range 3 {
					streams.Go(func() { readBlobs(t, ctx, 50) })
				}
				got, err := raygo.GetAll(ctx, refs)
				streams.Wait()
				n := k.end()
				t.Logf("%d workers were killed", n)
				if err != nil {
					t.Fatalf("after %d kills: %v", n, err)
				}
				for i, v := range got {
					if v != grown(i+1, depth) {
						t.Fatalf("tree %d came to %x, not %x", i, v, grown(i+1, depth))
					}
				}
				if n == 0 {
					t.Fatal("nothing was killed")
				}
				for i := range refs {
					raygo.Release(refs[i])
				}
				holds(t, p, 0)
				eventually(t, "everything is free", func() bool {
					a := p.Account()
					return a.Free["CPU"] == a.Total["CPU"] && a.Tasks == 0 && a.Store.Pinned == 0
				})
			})
			empty(t, p)
			eventually(t, "no spill file is left", func() bool { return len(entries(t, spilled)) == 0 })
			for _, pid := range all {
				gone(t, []string{strconv.Itoa(pid)})
			}
		})
	}
}

// A driver that asks for a great deal and does not read costs the peer no more
// than a bounded backlog, and the others nothing. When it reads it gets it all.
func TestDriverThatDoesNotRead(t *testing.T) {
	peertest.NeedsOwnPeers(t, "its program connects to the peer by itself")
	p := peertest.Start(t, node.Config{})
	ctx := p.Driver()
	c, err := net.Dial("unix", p.Ready.Socket)
	if err != nil {
		t.Fatal(err)
	}
	conn := ipc.NewConn(c.(*net.UnixConn), 0)
	t.Cleanup(func() { _ = conn.Close() })
	w, arena, err := conn.Handshake(t.Context(), &ipc.Hello{Role: ipc.RoleDriver, PID: os.Getpid(), Program: "deaf"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = arena.Close() })
	const objects, rounds, size = 100, 30, 90 << 10
	value := ipc.Value{Kind: ipc.ValueInline, Bytes: bytes.Repeat([]byte{7}, size)}
	var ids []model.ObjectID
	for i := range objects {
		ids = append(ids, model.NewTaskID(w.Job, w.Proc, uint32(i+1)).Object(0))
	}
	err = conn.Send(func(b []byte) []byte {
		for _, id := range ids {
			b = ipc.AppendPut(b, id, &value, nil)
		}
		for range rounds {
			b = ipc.AppendWant(b, ipc.WantValue, ids)
		}
		return b
	})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "answers pile up", func() bool { return p.Account().Backlog > 8<<20 })
	for i := range 200 {
		if v, err := raygo.Get(ctx, square.Remote(ctx, i)); err != nil || v != i*i {
			t.Fatalf("another driver: %d, %v", v, err)
		}
		if n := p.Account().Backlog; n > 32<<20 {
			t.Fatalf("a backlog of %d MiB", n>>20)
		}
	}
	_ = conn.SetReadDeadline(time.Now().Add(time.Minute))
	for n := 0; n < objects*rounds; {
		typ, b, err := conn.Read()
		if err != nil {
			t.Fatalf("after %d answers: %v", n, err)
		}
		if typ == ipc.TypeReady {
			n++
			if len(b) < size {
				t.Fatalf("an answer of %d bytes", len(b))
			}
		}
	}
	if err := conn.Close(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "its job ends", func() bool { return p.Account().Jobs == 1 })
}
