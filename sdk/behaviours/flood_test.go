package behaviours

import (
	"context"
	"net"
	"os"
	"testing"
	"time"

	shared "github.com/raygo/raygo"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/ipc"
)

var (
	fanOut      *raygo.Task2[int, int, int]
	onceThere   = raygo.Func1(onceThereFn)
	bothLengths = raygo.Func2(bothLengthsFn)
)

func init() { fanOut = raygo.Func2(fanOutFn) }

// fanOutFn has n calls made by each of its calls, down to a depth, and counts them.
func fanOutFn(ctx context.Context, n, depth int) (int, error) {
	if depth == 0 {
		return 1, nil
	}
	var refs []raygo.Ref[int]
	for range n {
		refs = append(refs, fanOut.Remote(ctx, n, depth-1))
	}
	got, err := raygo.GetAll(ctx, refs)
	sum := 1
	for _, k := range got {
		sum += k
	}
	return sum, err
}

// onceThereFn ends when a file is there.
func onceThereFn(ctx context.Context, path string) ([]byte, error) {
	for ctx.Err() == nil {
		if _, err := os.Stat(path); err == nil {
			return nil, nil
		}
		time.Sleep(5 * time.Millisecond)
	}
	return nil, ctx.Err()
}

func bothLengthsFn(_ context.Context, a, b []byte) (int, error) { return len(a) + len(b), nil }

// A job that makes more calls than its peer takes is held back, not refused: in its
// driver, and in tasks, whose own calls go on.
func TestMoreCallsThanThePeerTakes(t *testing.T) {
	ctx := peertest.Run(t, node.Config{CPUs: 2, MaxTasks: 300})
	var refs []raygo.Ref[int]
	for i := range 3000 {
		refs = append(refs, square.Remote(ctx, i))
	}
	got, err := raygo.GetAll(ctx, refs)
	if err != nil || got[2999] != 2999*2999 {
		t.Fatalf("%v, %v", got[len(got)-1], err)
	}
	if n, err := raygo.Get(ctx, fanOut.Remote(ctx, 30, 2)); err != nil || n != 1+30+900 {
		t.Fatalf("nested calls: %d, %v", n, err)
	}
}

func asAny[T any](refs []raygo.Ref[T]) (all []raygo.AnyRef) {
	for _, r := range refs {
		all = append(all, r)
	}
	return all
}

// A program that speaks the protocol itself and heeds no limits is not read any more;
// others have their room, and its end is seen.
func TestAProgramThatHeedsNoLimits(t *testing.T) {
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
	never := shared.Options{CPU: shared.Unit, Custom: map[string]shared.Quantity{"none": shared.Unit}}
	args := ipc.Args{
		Raw: ipc.AppendArgs(nil, []ipc.Arg{{Kind: ipc.ArgInline, Format: ipc.FormatRaw, Bytes: make([]byte, 10<<10)}},
			nil),
	}
	err = conn.Send(func(b []byte) []byte {
		b = ipc.AppendNumbered(b, ipc.TypeClass, 1, &ipc.Class{Function: "f", Options: never})
		for i := range uint32(6000) {
			b = ipc.AppendSubmit(b, &ipc.Submit{Task: shared.NewTaskID(w.Job, w.Proc, i+1), Class: 1, Args: args})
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
