package main

import (
	"context"
	"fmt"
	"os"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/ipc"
)

// serveTasks runs this process as a worker if a peer started it as one, and then never returns.
// This binary has the functions of demo, bench and exec. It also carries a submitted command to peers without
// Python, and then submits itself here.
func serveTasks() {
	if os.Getenv(raygo.WorkerEnv) == "" && os.Getenv(ipc.SubmitVariable) == "" {
		return
	}
	_, _, err := raygo.Init(context.Background())
	fmt.Fprintln(os.Stderr, "raygo: serve tasks:", err)
	os.Exit(cli.ExitFailed)
}
