package main

import (
	"context"
	"fmt"
	"os"

	raygo "github.com/raygo/raygo/sdk"
)

// serveTasks runs this process as a worker if a peer started it as one, and then never returns.
// This binary has the functions of demo, bench and exec.
func serveTasks() {
	if os.Getenv(raygo.WorkerEnv) == "" {
		return
	}
	_, _, err := raygo.Init(context.Background())
	fmt.Fprintln(os.Stderr, "raygo: serve tasks:", err)
	os.Exit(exitFailed)
}
