package actors

import (
	"context"
	"testing"

	raygo "github.com/raygo/raygo/sdk"
)

// answer repeats a call that does no harm until the actor has restarted.
func answer(ctx context.Context, t *testing.T, c raygo.Actor[*Counter]) raygo.TaskInfo {
	t.Helper()
	return get(ctx, t, Where.Options(raygo.MaxRetries(-1)).Remote(ctx, c))
}
