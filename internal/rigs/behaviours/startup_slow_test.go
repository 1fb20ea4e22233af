//go:build slow

package behaviours

import (
	"errors"
	"syscall"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

func TestDrainTime(t *testing.T) {
	t.Parallel()
	server := start(t, "drainer", raygo.AddressEnv+"=unix://"+peertest.Start(t, node.Config{}).Ready.Socket)
	if err := errors.Join(server.Process.Signal(syscall.SIGTERM), server.Wait()); err != nil {
		t.Errorf("the driver did not finish its call: %v", err)
	}
}
