// Workdir sends the current directory along, and prints what its argument, a shell command, prints in a task.
package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"

	raygo "github.com/raygo/raygo/sdk"
)

var inTask = raygo.Func1(shell)

func shell(ctx context.Context, line string) (string, error) {
	out, err := exec.CommandContext(ctx, "sh", "-c", line).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("%w: %s", err, out)
	}
	return string(out), nil
}

func run(ctx context.Context) error {
	out, err := raygo.Get(ctx, inTask.Remote(ctx, os.Args[1]))
	fmt.Print(out)
	return err
}

func main() { raygo.Main(run, raygo.WorkingDir(".", "*.excluded")) }
