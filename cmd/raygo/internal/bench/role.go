package bench

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/fleet"
	"github.com/raygo/raygo/internal/process/procs"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/p2p"
)

// RoleVariable names the environment variable that makes this binary one of the
// processes of a measurement: a role and its arguments, a line each.
const RoleVariable = "RAYGO_BENCH_ROLE"

// ServeRole runs the role in RoleVariable and exits. If the variable is not set, it returns at
// once.
func ServeRole() {
	words := strings.Split(os.Getenv(RoleVariable), "\n")
	if words[0] == "" {
		return
	}
	_ = os.Unsetenv(RoleVariable)
	if err := serve(words[0], words[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "raygo bench:", words[0]+":", err)
		os.Exit(1)
	}
	os.Exit(0)
}

// serve runs this process in the given role, and returns when the role is over. Each role prints one line on stdout
// when it is ready, which its parent waits for.
func serve(role string, args []string) error {
	arg := func(i int) string { return append(args, "", "")[i] }
	number, _ := strconv.Atoi(arg(1)) // 0 if the role takes no number
	switch role {
	case "peer":
		return servePeer(arg(0))
	case "first": // prints a line and exits, to time the start of a process
		fmt.Fprintln(os.Stdout, "ready")
		return nil
	case "streams":
		return serveStreams()
	case "socket":
		return serveSocket()
	case "echo-peer":
		return serveEcho(arg(0))
	case "echo-worker":
		return workEcho(arg(0), uint32(number))
	case "echo-driver":
		return driveEcho(arg(0), uint32(number))
	case "driver":
		return drive(arg(0))
	}
	return errors.New("unknown role")
}

// untilStdinEnds returns a context that is cancelled when stdin closes.
func untilStdinEnds() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	go func() { // ends with standard input, or with the process
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	return ctx
}

// servePeer runs a peer in this process until stdin closes, and prints the address that drivers attach to. If profile
// is not empty, a CPU profile is written to that directory.
func servePeer(profile string) error {
	ctx, cancel := context.WithCancel(untilStdinEnds())
	var adapting sync.WaitGroup
	adapting.Go(func() { procs.Adapt(ctx) })
	defer adapting.Wait()
	defer cancel()
	p, err := p2p.Start(ctx, p2p.Config{})
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stdout, p.Address())
	stop, err := fleet.Profile(profile, "peer")
	if err != nil {
		return errors.Join(err, p.Stop())
	}
	<-ctx.Done()
	stop()
	return p.Stop()
}

// commands prints "ready", and then reads a number of calls from each line of stdin. It passes the number to do, and
// prints "done" when that returns.
func commands(do func(n int) error) error {
	fmt.Fprintln(os.Stdout, "ready")
	in := bufio.NewScanner(os.Stdin)
	for in.Scan() {
		n, err := strconv.Atoi(in.Text())
		if err != nil {
			return fmt.Errorf("read a number of calls: %w", err)
		}
		if err := do(n); err != nil {
			return err
		}
		fmt.Fprintln(os.Stdout, "done")
	}
	return in.Err()
}

// driveEcho runs one of several concurrent drivers of the echo, the floor of calls. It makes as many calls as stdin
// asks for. Each driver needs a number of its own.
func driveEcho(socket string, number uint32) error {
	e, err := newEchoClient(socket, number)
	if err != nil {
		return err
	}
	return commands(func(n int) error { return e.calls(n, multiWindow) })
}

// drive runs one of several concurrent drivers of the peer at address. It makes as many calls as stdin asks for.
func drive(address string) (err error) {
	ctx, s, err := raygo.Init(context.Background(), raygo.Address(address), raygo.JobName("raygo bench"))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	ctx, cancel := context.WithTimeout(ctx, time.Hour)
	defer cancel()
	return commands(func(n int) error { return taskCalls(ctx, n, multiWindow) })
}
