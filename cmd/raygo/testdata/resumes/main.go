// Command resumes writes a result to the given file when it is told to stop, and prints it in its next run.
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
	saved, err := os.ReadFile(os.Args[1])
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
	return os.WriteFile(os.Args[1], []byte(text), 0o600)
}

func main() { raygo.Main(run) }
