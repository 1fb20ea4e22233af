// Command resumes saves a task's result when it is told to stop, and prints that result in its next run.
package main

import (
	"context"
	"fmt"
	"os"

	raygo "github.com/raygo/raygo/sdk"
)

var pack = raygo.Func1(packed)

func packed(_ context.Context, s string) (string, error) { return s + ".zip", nil }

func run(ctx context.Context) error {
	saved, err := os.ReadFile("saved")
	if err == nil {
		fmt.Printf("resumed from %s\n", saved)
		return nil
	}
	fmt.Println("waiting")
	<-ctx.Done()
	ctx = context.WithoutCancel(ctx)
	text, err := raygo.Get(ctx, pack.Remote(ctx, "weights"))
	if err != nil {
		return err
	}
	return os.WriteFile("saved", []byte(text), 0o600)
}

func main() { raygo.Main(run) }
