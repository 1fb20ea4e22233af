//go:build slow

package peertest_test

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// A program that asks for lists and reads none is not listened to any more when a few
// megabytes wait for it; others are answered meanwhile, and so is it when it reads.
func TestAnswersThatNobodyReadsAreBounded(t *testing.T) {
	t.Parallel()
	const most = 16 << 20
	p := peertest.Start(t, node.Config{CPUs: 1})
	ctx := p.Driver()
	var refs []raygo.Ref[int]
	for range 4000 {
		refs = append(refs, sizeOf.Remote(ctx, nil))
	}
	if _, err := raygo.GetAll(ctx, refs); err != nil {
		t.Fatal(err)
	}
	c, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: p.Ready.Socket, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Write(ipc.AppendHello(nil, &ipc.Hello{Role: ipc.RoleCommand})); err != nil {
		t.Fatal(err)
	}
	asked, stuck := 0, 0
	for ; stuck < 3; asked++ { // that long nobody listens to it
		question := ipc.AppendNumbered(nil, ipc.TypeQuery, uint32(asked),
			&ipc.Query{Op: ipc.QueryTasks, Limit: 100_000})
		for len(question) > 0 && stuck < 3 {
			_ = c.SetWriteDeadline(time.Now().Add(time.Second))
			n, err := c.Write(question)
			question = question[n:]
			switch {
			case n > 0:
				stuck = 0
			case errors.Is(err, os.ErrDeadlineExceeded):
				stuck++
			case err != nil:
				t.Fatal(err)
			}
		}
		if len(question) > 0 { // half a question is none
			break
		}
		if got := p.Account().Backlog; got > most {
			t.Fatalf("%d bytes wait for it after %d questions", got, asked)
		}
	}
	if lists(t, p, "nobody") || asked == 0 {
		t.Errorf("%d questions were taken", asked)
	}
	conn := ipc.NewConn(c, 0)
	defer conn.Close()
	for answered := 0; answered < asked; {
		typ, b, err := conn.Read()
		if err != nil {
			t.Fatalf("%d of %d questions were answered: %v", answered, asked, err)
		}
		var a ipc.Answer
		if typ != ipc.TypeAnswer {
			continue
		}
		if _, err := ipc.ParseNumbered(b, &a); err != nil {
			t.Fatal(err)
		}
		if !a.More {
			answered++
		}
	}
}
