package clustercmd

import (
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/up"
	"github.com/raygo/raygo/internal/ipc"
)

func TestADrainFindsThePeerAndTheSSHHostOfAName(t *testing.T) {
	peers := []ipc.NodeRow{
		{PeerID: "of-scaler", Hostname: "gpu1", Alive: true}, {PeerID: "by-hand", Hostname: "gpu2", Alive: true},
	}
	hosts := []up.Host{{Name: "me@alias", Peer: "of-scaler"}, {Name: "gpu2"}, {Name: "gpu3"}}
	for _, c := range []struct{ name, peer, host string }{
		{"me@alias", "of-scaler", "me@alias"},
		{"gpu1", "of-scaler", "me@alias"},
		{"gpu2", "by-hand", "gpu2"},
		{"gpu3", "", "gpu3"},
	} {
		id, host, err := findTarget(peers, hosts, c.name)
		if err != nil || id != c.peer || host == nil || host.Name != c.host {
			t.Errorf("%s: got %q, %+v, %v", c.name, id, host, err)
		}
	}
}
