package workers

import (
	"context"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/node/internal/loop"
)

func TestAWorkerInThePeerIsCutOffBeforeItLearnsThatThePeerStops(t *testing.T) {
	ctx, stopPeer := context.WithCancel(t.Context())
	defer stopPeer()
	l, err := loop.New(ctx, loop.Config{})
	if err != nil {
		t.Fatal(err)
	}
	w := &worker{pool: &Pool{}}
	w.pool.Loop = l
	p, conn, err := w.startGoroutine(0, func(ctx context.Context, conn *ipc.Conn) error {
		<-ctx.Done()
		return conn.Send(func(b []byte) []byte {
			return ipc.AppendBody(b, ipc.TypeGoodbye, &ipc.Goodbye{State: ipc.JobFinished})
		})
	})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	stopPeer()
	kind, _, err := conn.Read()
	if err == nil {
		t.Errorf("the worker has still sent a frame of type %v", kind)
	}
	<-p.Done()
	if exit := p.Exit(); exit.Signal != "SIGKILL" {
		t.Errorf("the worker has ended as %+v, which its task could take for a result", exit)
	}
}
