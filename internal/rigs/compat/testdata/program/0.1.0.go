// Command program is a user's program. The script freeze builds it against a release, from the files up to that
// release's version, and has it store jobs. The tests build it against the checkout, and have it use those jobs.
//
// The archives contain the earlier builds, so the names and signatures of functions and methods must not change.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"

	raygo "github.com/raygo/raygo/sdk"
)

// commands has the program's commands, by the first argument. Each file adds its own.
var commands = map[string]func(context.Context) error{"calls": calls}

var (
	Square = raygo.Func1(square, raygo.NumCPUs(0.25))
	Nested = raygo.Func1(nested, raygo.NumCPUs(0.25))
)

func square(_ context.Context, x int) (int, error) { return x * x, nil }

func nested(ctx context.Context, x int) (int, error) { return raygo.Get(ctx, Square.Remote(ctx, x+1)) }

// mainOptions are those of all commands that begin a job of their own.
var mainOptions []raygo.InitOption

func main() {
	switch os.Args[1] {
	case "leave":
		if err := leave(); err != nil {
			log.Fatal(err)
		}
	case "attach":
		raygo.Main(attach, raygo.Attach(os.Args[2]))
	default:
		raygo.Main(commands[os.Args[1]], mainOptions...)
	}
}

// calls leaves two tasks in the history.
func calls(ctx context.Context) error {
	_, err := raygo.Get(ctx, Nested.Remote(ctx, 3))
	return err
}

// leave leaves a detached job. It prints the IDs of the job, of a result, and of a small and a large put.
func leave() error {
	ctx, session, err := raygo.Init(context.Background(), raygo.Detached())
	if err != nil {
		return err
	}
	result := Square.Remote(ctx, 7)
	if _, err := raygo.Get(ctx, result); err != nil {
		return err
	}
	small, err := raygo.Put(ctx, "kept")
	if err != nil {
		return err
	}
	large, err := raygo.Put(ctx, strings.Repeat("kept", 1<<18))
	if err != nil {
		return err
	}
	fmt.Println(session.JobID(), result.ID(), small.ID(), large.ID())
	return session.Close()
}

// attach takes the IDs that leave has printed. It prints the values, and the result of a new call.
func attach(ctx context.Context) error {
	fmt.Println(raygo.Get(ctx, raygo.RefOf[int](ctx, os.Args[3])))
	fmt.Println(raygo.Get(ctx, raygo.RefOf[string](ctx, os.Args[4])))
	fmt.Println(raygo.Get(ctx, Nested.Remote(ctx, 7)))
	if len(os.Args) > 5 {
		large, err := raygo.Get(ctx, raygo.RefOf[string](ctx, os.Args[5]))
		fmt.Println(strings.Count(large, "kept"), err)
	}
	return nil
}
