package httpport

import (
	"errors"
	"testing"

	"github.com/raygo/raygo/node/internal/startup"
)

// The endpoint is for this machine only.
func TestHTTPOnLoopbackOnly(t *testing.T) {
	for _, addr := range []string{"0.0.0.0:0", ":0", "192.0.2.1:80", "example.org:80", "nonsense", "[::]:0"} {
		if _, err := Listen(addr, t.TempDir()); !errors.Is(err, startup.ErrConfig) {
			t.Errorf("%q: %v", addr, err)
		}
	}
	if p, err := Listen("off", t.TempDir()); err != nil || p.Addr != "" {
		t.Errorf("off: %+v, %v", p, err)
	}
}
