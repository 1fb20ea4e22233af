package behaviours

import (
	"os"
	"testing"

	raygo "github.com/raygo/raygo/sdk"
)

// TestMain makes the test binary a program: started by a peer it is a worker.
func TestMain(m *testing.M) {
	if os.Getenv("RAYGO_WORKER_FD") != "" {
		if instead := broken[os.Getenv(brokenEnv)]; instead != nil {
			instead()
		}
	}
	raygo.ServeIfWorker()
	if role := roles[os.Getenv(roleEnv)]; role != nil {
		role()
		return
	}
	os.Exit(m.Run())
}
