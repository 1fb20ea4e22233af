package jobs

import (
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func TestPeersAreRankedForAScript(t *testing.T) {
	cpu := map[string]model.Quantity{model.CPU: model.Unit}
	peers := []msg.PeerUp{
		{Peer: "good", Totals: cpu},
		{Peer: "relay"},
		{Peer: "login", Transient: true},
	}
	for want, script := range map[string]ipc.Script{
		"id !in (login,self,relay);id !in (login,self);id !in (login)":             {},
		"id !in (self,login,relay);id !in (self,login)":                            {Elsewhere: true},
		"a=b,id !in (login,self,relay);a=b,id !in (login,self);a=b,id !in (login)": {Selector: "a=b"},
	} {
		if got := strings.ReplaceAll(scriptSelector(&script, "self", peers), msg.PeerLabel, "id"); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
