package host

import (
	"testing"

	ma "github.com/multiformats/go-multiaddr"
)

func TestOnlyAnAnnouncedAddressWithAPortReplacesTheOthers(t *testing.T) {
	own := []ma.Multiaddr{ma.StringCast("/ip4/10.0.0.1/tcp/4001"), ma.StringCast("/ip4/10.9.0.1/tcp/4001")}
	for announced, want := range map[string]int{
		"/ip4/10.9.0.1/tcp/4001": 0, "/dns4/fast.example/tcp/4001": 0, "/dnsaddr/fast.example": 0,
		"/ip4/10.5.0.1": 2, "/dns/router.example": 2,
	} {
		kept := new(Config).advertised([]ma.Multiaddr{ma.StringCast(announced)}, new(late))(own)
		if len(kept) != want {
			t.Errorf("beside %s it advertises %v", announced, kept)
		}
	}
}
