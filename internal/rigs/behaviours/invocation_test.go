package behaviours

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// invocation is how a process was started.
type invocation struct{ Args, Env []string }

func (v invocation) get(name string) string {
	for _, kv := range v.Env {
		if k, value, _ := strings.Cut(kv, "="); k == name {
			return value
		}
	}
	return ""
}

var invoked = raygo.Func0(invokedFn)

func invokedFn(context.Context) (invocation, error) { return invocation{os.Args, os.Environ()}, nil }

// A driver that was started with more than tasks can be given is told so.
func TestTooLargeAnEnvironmentIsRefused(t *testing.T) {
	peertest.NeedsOwnPeers(t, "its program connects to the peer by itself")
	t.Setenv("INVOCATION_LONG", strings.Repeat("x", 100<<10))
	for name := range strings.FieldsSeq("A B C D E F G H I J K") {
		t.Setenv("INVOCATION_LONG_"+name, strings.Repeat("x", 100<<10))
	}
	p := peertest.Start(t, node.Config{})
	_, _, err := raygo.Init(t.Context(), raygo.Address("unix://"+p.Ready.Socket))
	if err == nil || !strings.Contains(err.Error(), raygo.PrivateEnv) {
		t.Errorf("with an environment of 1.2 MB: %v", err)
	}
	ctx := p.Driver(raygo.KeepPrivate("INVOCATION_LONG*"))
	if v, err := raygo.Get(ctx, square.Remote(ctx, 3)); err != nil || v != 9 {
		t.Errorf("without the long variables: %d, %v", v, err)
	}
}
