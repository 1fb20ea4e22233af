//go:build slow

package behaviours

import (
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// Small values that a job has too many of go to the object store, and from there to
// disk: arguments that wait, and results that nobody has released.
func TestManySmallValuesGoToDisk(t *testing.T) {
	peertest.NeedsOneStore(t)
	p, dir := spillPeer(t, node.Config{CPUs: 2, Memory: 1 << 30})
	ctx := p.Driver()
	const n, size = 1600, 60 << 10 // more than what a peer keeps in its own memory
	var made []raygo.Ref[[]byte]
	for i := range n {
		made = append(made, makeBlob.Remote(ctx, i, size))
	}
	for i, r := range made {
		b, err := raygo.Get(ctx, r)
		if err != nil || len(b) != size || b[7] != blobOf(i, 8)[7] {
			t.Fatalf("value %d: %d bytes, %v", i, len(b), err)
		}
	}
	if u := p.Account().Store; u.SpilledEver == 0 {
		t.Errorf("nothing went to disk: %+v", u)
	}
	raygo.Release(asAny(made)...)

	was := p.Account().Store.SpilledEver
	b := make([]byte, size)
	gate := filepath.Join(dir, "open")
	late := onceThere.Remote(ctx, gate)
	var sums []raygo.Ref[int]
	for i := range n {
		b[0], b[1] = byte(i), byte(i>>8) // Equal arguments would be stored once.
		sums = append(sums, bothLengths.RemoteArgs(ctx, late, raygo.Val(b)))
	}
	if u := p.Account().Store; u.SpilledEver == was {
		t.Errorf("no arguments went to disk: %+v", u)
	}
	touch(t, gate)
	for i, r := range sums {
		if k, err := raygo.Get(ctx, r); err != nil || k != size {
			t.Fatalf("call %d: %d, %v", i, k, err)
		}
	}
}

// A program that speaks the protocol itself and heeds no limits is not read any more;
// others have their room, and its end is seen.
func TestAProgramThatHeedsNoLimits(t *testing.T) {
	peertest.NeedsOwnPeers(t, "its program connects to the peer by itself")
	p := peertest.Start(t, node.Config{MaxTasks: 1000})
	ctx := p.Driver()
	c, err := net.Dial("unix", p.Ready.Socket)
	if err != nil {
		t.Fatal(err)
	}
	conn := ipc.NewConn(c.(*net.UnixConn), 0)
	defer conn.Close()
	w, arena, err := conn.Handshake(t.Context(),
		&ipc.Hello{Role: ipc.RoleDriver, Program: "flood", Functions: map[string]string{"f": ""}})
	if err != nil {
		t.Fatal(err)
	}
	defer arena.Close()
	never := model.Options{CPU: model.Unit, Custom: map[string]model.Quantity{"none": model.Unit}}
	args := ipc.Args{
		Raw: ipc.AppendArgs(nil, []ipc.Arg{{Kind: ipc.ArgInline, Format: ipc.FormatRaw, Bytes: make([]byte, 10<<10)}},
			nil),
	}
	err = conn.Send(func(b []byte) []byte {
		b = ipc.AppendNumbered(b, ipc.TypeClass, 1, &ipc.Class{Function: "f", Options: never})
		for i := range uint32(6000) {
			b = ipc.AppendSubmit(b, &ipc.Submit{Task: model.NewTaskID(w.Job, w.Proc, i+1), Class: 1, Args: args})
		}
		return b
	})
	if err != nil {
		t.Fatal(err)
	}
	var jobs ipc.Rows[ipc.JobRow]
	running := func() bool {
		p.Ask(t, &ipc.Query{Op: ipc.QueryJobs, Filters: []string{"job_id=" + w.Job.String(), "state=RUNNING"}}, &jobs)
		return len(jobs.Rows) == 1
	}
	eventually(t, "it is not read any more", func() bool {
		left := conn.Backlog()
		goesOn(t, ctx)
		time.Sleep(10 * time.Millisecond)
		return left > 30<<20 && left == conn.Backlog()
	})
	if !running() {
		t.Error("its job is not there")
	}
	for range 100 {
		goesOn(t, ctx)
	}
	_ = conn.Close()
	eventually(t, "its job ends", func() bool { return !running() })
}
