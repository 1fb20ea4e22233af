package jobs

import (
	"strings"
	"testing"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
	"github.com/raygo/raygo/sdk/ipc"
)

func TestPeersAreRankedForAScript(t *testing.T) {
	cpu := map[string]raygo.Quantity{raygo.CPU: raygo.Unit}
	peers := []msg.PeerUp{
		{Peer: "good", Totals: cpu, Features: msg.FeatureGrace},
		{Peer: "older", Totals: cpu},
		{Peer: "login", Transient: true, Features: msg.FeatureGrace},
	}
	for want, script := range map[string]ipc.Script{
		"id !in (login,self,older);id !in (login,self);id !in (login)": {},
		"id !in (self,login,older);id !in (self,login)":                {Elsewhere: true},
		"a=b,id !in (older,login,self);a=b,id !in (older,login)":       {AnyCommand: true, Selector: "a=b"},
	} {
		if got := strings.ReplaceAll(scriptSelector(&script, "self", peers), msg.PeerLabel, "id"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
