//go:build slow && linux && !portable

package kerneltest

import (
	"context"
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	raygo "github.com/raygo/raygo/sdk"
)

var length = raygo.Func1(lengthFn)

func lengthFn(_ context.Context, b []byte) (int, error) { return len(b), nil }

// argument is just small enough to travel in its call, and not through the store.
const argument = 90_000

func (u *unit) dial() *net.UnixConn {
	c, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: u.socket(), Net: "unix"})
	must(u.t, err)
	u.t.Cleanup(func() { _ = c.Close() })
	return c
}

// flood writes frames until the peer stops reading them. A slow peer may seem to have stopped, which
// makes the test weaker but does not fail it.
func flood(t *testing.T, c net.Conn, most int, frame func(b []byte, i uint32) []byte) {
	t.Helper()
	var b []byte
	for i := range most {
		b = frame(b[:0], uint32(i+1))
		must(t, c.SetWriteDeadline(time.Now().Add(5*time.Second)))
		_, err := c.Write(b)
		if errors.Is(err, os.ErrDeadlineExceeded) {
			t.Logf("the peer stopped reading after %d frames of %d bytes", i, len(b))
			return
		}
		must(t, err)
	}
	t.Fatalf("the peer read all %d frames", most)
}

// calls runs so many tasks in a new job.
func (u *unit) calls(n int) {
	u.t.Helper()
	ctx, _ := u.driver()
	var refs []raygo.Ref[int]
	for range n {
		refs = append(refs, length.Remote(ctx, nil))
	}
	_, err := raygo.GetAll(ctx, refs)
	must(u.t, err)
}

// survives checks that the peer serves another program, and that the kernel has killed nothing.
func (u *unit) survives() {
	u.t.Helper()
	u.calls(100)
	if n := u.number(u.group+"/memory.events", "oom_kill"); n > 0 {
		u.t.Errorf("the kernel killed %d processes", n)
	}
	u.t.Logf("the peer had at most %d MiB resident", u.peakMiB())
}

func TestASmallPeerSurvivesAProgramThatDoesNotRead(t *testing.T) {
	u := newUnit(t).start()
	u.calls(2000) // they make each answer long
	c := u.dial()
	_, err := c.Write(ipc.AppendHello(nil, &ipc.Hello{Role: ipc.RoleCommand}))
	must(t, err)
	flood(t, c, 1_000_000, func(b []byte, i uint32) []byte {
		return ipc.AppendNumbered(b, ipc.TypeQuery, i, &ipc.Query{Op: ipc.QueryTasks, Limit: 100_000})
	})
	u.survives()
}

// The program speaks the protocol itself, and heeds no limits.
func TestASmallPeerSurvivesArgumentsThatWait(t *testing.T) {
	u := newUnit(t).start()
	c := u.dial()
	conn := ipc.NewConn(c, 0)
	defer conn.Close()
	w, arena, err := conn.Handshake(t.Context(),
		&ipc.Hello{Role: ipc.RoleDriver, Program: "flood", Functions: map[string]string{"f": ""}})
	must(t, err)
	must(t, arena.Close())
	never := model.Options{CPU: model.Unit, Custom: map[string]model.Quantity{"none": model.Unit}}
	_, err = c.Write(ipc.AppendNumbered(nil, ipc.TypeClass, 1, &ipc.Class{Function: "f", Options: never}))
	must(t, err)
	arg := ipc.Arg{Kind: ipc.ArgInline, Format: ipc.FormatRaw, Bytes: make([]byte, argument)}
	args := ipc.Args{Raw: ipc.AppendArgs(nil, []ipc.Arg{arg}, nil)}
	flood(t, c, 4<<30/argument, func(b []byte, i uint32) []byte {
		return ipc.AppendSubmit(b, &ipc.Submit{Task: model.NewTaskID(w.Job, w.Proc, i), Class: 1, Args: args})
	})
	u.survives()
}
