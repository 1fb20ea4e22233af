package main

import (
	"context"
	"fmt"
	"os"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// serveTasks runs this process as a worker if a peer started it as one, and then never returns. The
// tasks that it serves are those of raygo demo, bench and exec.
//
// raygo submit also uses this binary as the program of a job that runs a shell command without
// Python. It starts the binary with ipc.SubmitVariable set, and raygo.Init then submits the job.
func serveTasks() {
	if os.Getenv(raygo.WorkerEnv) == "" && os.Getenv(ipc.SubmitVariable) == "" {
		return
	}
	_, _, err := raygo.Init(context.Background())
	fmt.Fprintln(os.Stderr, "raygo: serve tasks:", err)
	os.Exit(cli.ExitFailed)
}
