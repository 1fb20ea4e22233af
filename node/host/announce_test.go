package host

import (
	"context"
	"net"
	"testing"

	ma "github.com/multiformats/go-multiaddr"
)

// No test of this package asks a name server.
func init() {
	names := map[string][]net.IP{"fast.example": {{10, 9, 0, 1}}, "router.example": {{10, 5, 0, 1}}}
	lookupIP = func(_ context.Context, _, name string) ([]net.IP, error) { return names[name], nil }
}

func TestAnAnnouncedInterfaceReplacesTheOthersAndARouterDoesNot(t *testing.T) {
	own := []ma.Multiaddr{ma.StringCast("/ip4/192.0.2.1/tcp/4001"), ma.StringCast("/ip4/10.9.0.1/tcp/4001")}
	for announced, want := range map[string]int{
		"/ip4/10.9.0.1": 0, "/ip4/10.9.0.1/tcp/4001": 0, "/ip4/192.0.2.1": 0, "/dns4/fast.example/tcp/4001": 0,
		"/ip4/10.5.0.1": 2, "/dns/router.example": 2, "/dns/unknown.example": 2,
	} {
		kept := new(Config).advertised([]ma.Multiaddr{ma.StringCast(announced)}, new(late))(own)
		if len(kept) != want {
			t.Errorf("beside %s it advertises %v", announced, kept)
		}
	}
}
