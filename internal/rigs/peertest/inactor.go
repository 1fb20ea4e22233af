package peertest

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// A test cannot be sent to a worker, so the worker comes to the test. The process that the peer starts passes its
// connection to the test's process, which serves the actor. A method of that actor then lends the test its context.

// relayVariable names the socket to which a worker passes its connection.
const relayVariable = "PEERTEST_RELAY"

type lender struct{}

var (
	newLender = raygo.Actor0(newLenderFn, raygo.NumCPUs(0), raygo.EnableTaskEvents(false))
	lend      = raygo.Method1((*lender).lend, raygo.EnableTaskEvents(false))
	// borrowers has the chan context.Context of each test that waits in EnterActor, by the ID of its actor.
	borrowers sync.Map
)

func newLenderFn(context.Context) (*lender, error) { return &lender{}, nil }

func (*lender) lend(ctx context.Context, actor string) (bool, error) {
	borrower, ok := borrowers.LoadAndDelete(actor)
	if !ok {
		return false, fmt.Errorf("actor %s is not in the process of its test", actor)
	}
	borrower.(chan context.Context) <- ctx
	<-ctx.Done()
	return true, nil
}

// EnterActor starts an actor at a peer, and returns the context of a method that runs until the job ends. The actor's
// worker must be in this process, as those of a simulation are.
func EnterActor(ctx context.Context, t testing.TB, peer string, opts ...raygo.Option) context.Context {
	t.Helper()
	actor := newLender.Options(append(opts, raygo.Strategy(raygo.NodeAffinity(peer, false)))...).Remote(ctx)
	lent := make(chan context.Context, 1)
	borrowers.Store(actor.ID(), lent)
	call := lend.Remote(ctx, actor, actor.ID())
	ended := make(chan error, 1)
	go func() {
		_, err := raygo.Get(ctx, call)
		ended <- err
	}()
	select {
	case ctx = <-lent:
	case err := <-ended:
		t.Fatalf("enter an actor: %v", err)
	}
	return ctx
}

// inThisProcess returns the option of an actor whose worker this process serves until the test ends.
func inThisProcess(t testing.TB) raygo.Option {
	t.Helper()
	path := filepath.Join(socketDir(t), "relay")
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: path})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := serveRelayed(ctx, listener); err != nil && ctx.Err() == nil {
			t.Errorf("serve the test's actor: %v", err)
		}
	})
	t.Cleanup(func() {
		cancel()
		_ = listener.Close()
		serving.Wait()
	})
	return raygo.Env(map[string]string{relayVariable: path})
}

// serveRelayed takes the connection of one worker, and serves it.
func serveRelayed(ctx context.Context, listener *net.UnixListener) error {
	worker, err := listener.AcceptUnix()
	if err != nil {
		return err
	}
	defer worker.Close()
	_ = listener.Close() // Later workers inherit the variable, and must serve their tasks themselves.
	control := make([]byte, syscall.CmsgSpace(4))
	if _, _, _, _, err := worker.ReadMsgUnix(make([]byte, 1), control); err != nil {
		return err
	}
	messages, err := syscall.ParseSocketControlMessage(control)
	if err != nil {
		return err
	}
	descriptors, err := syscall.ParseUnixRights(&messages[0])
	if err != nil {
		return err
	}
	file := os.NewFile(uintptr(descriptors[0]), "peer")
	conn, err := net.FileConn(file)
	_ = file.Close()
	if err != nil {
		return err
	}
	return raygo.ServeOn(ctx, ipc.NewConn(conn.(*net.UnixConn), ipc.MaxUnread))
}

// A worker that passes its connection on stays until the test is done with that, since its peer watches the process.
func init() {
	path := os.Getenv(relayVariable)
	descriptor, err := strconv.Atoi(os.Getenv(raygo.WorkerEnv))
	if path == "" || err != nil {
		return
	}
	test, err := net.DialUnix("unix", nil, &net.UnixAddr{Name: path})
	if err != nil {
		return
	}
	if _, _, err := test.WriteMsgUnix([]byte{0}, syscall.UnixRights(descriptor), nil); err != nil {
		panic(err)
	}
	_, _ = io.Copy(io.Discard, test)
	os.Exit(0)
}
