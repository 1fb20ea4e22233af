package hostport

import "testing"

func TestPeer(t *testing.T) {
	for address, want := range map[string]string{
		"10.0.0.1:7":        "/ip4/10.0.0.1/tcp/7",
		"[::1]:7":           "/ip6/::1/tcp/7",
		"node1:7":           "/dns/node1/tcp/7",
		"raygo.ml.svc":      "/dns/raygo.ml.svc/tcp/4001",
		"10.0.0.1":          "10.0.0.1",
		"auto":              "auto",
		"peer.sock":         "peer.sock",
		"node1:70000":       "node1:70000",
		"ray://head:1000":   "/dns/head/tcp/1000",
		"ray://head":        "/dns/head/tcp/6379",
		"ray://[::1]:10001": "/ip6/::1/tcp/6379",
		"ray://":            "ray://",
	} {
		if got := Peer(address); got != want {
			t.Errorf("%s became %s, want %s", address, got, want)
		}
	}
}
