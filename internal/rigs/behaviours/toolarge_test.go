package behaviours

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var failAtLength = raygo.Func1(failAtLengthFn, raygo.MaxRetries(0))

func failAtLengthFn(_ context.Context, length int) (int, error) {
	return 0, errors.New(strings.Repeat("x", length))
}

func TestAnErrorAboveAFrameKillsNoWorker(t *testing.T) {
	ctx := peertest.Run(t, node.Config{})
	_, err := raygo.Get(ctx, failAtLength.Remote(ctx, 17<<20))
	if err == nil || errors.Is(err, raygo.ErrWorkerCrashed) || !strings.Contains(err.Error(), "too long") {
		t.Errorf("%.300v", err)
	}
}
