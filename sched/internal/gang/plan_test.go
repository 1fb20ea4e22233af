package gang

import (
	"strings"
	"testing"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sched/msg"
)

func TestPlan(t *testing.T) {
	const one = raygo.Unit
	machine := func(name string, cpus raygo.Quantity, gpus ...raygo.Quantity) Machine {
		room := msg.Space{Amounts: map[string]raygo.Quantity{raygo.CPU: cpus}, GPUs: gpus}
		return Machine{Peer: name, Labels: map[string]string{"name": name}, Room: room}
	}
	machines := []Machine{machine("a", 2*one), machine("b", 4*one), machine("g", one, one/2, one/2)}
	small, large := raygo.Bundle{CPU: one}, raygo.Bundle{CPU: 3 * one}
	for _, c := range []struct {
		strategy raygo.GroupStrategy
		bundles  []raygo.Bundle
		want     string // the peer of each bundle
	}{
		{raygo.GroupPack, []raygo.Bundle{small, large}, "bb"},
		{raygo.GroupPack, []raygo.Bundle{large, small, small}, "bba"},
		{raygo.GroupPack, []raygo.Bundle{large, large}, ""},
		{raygo.GroupPack, []raygo.Bundle{{CPU: one, Selector: "name=a"}}, "a"},
		{raygo.GroupPack, []raygo.Bundle{{GPU: one / 2}, {GPU: one / 2}}, "gg"},
		{raygo.GroupPack, []raygo.Bundle{{GPU: one}}, ""},
		{raygo.GroupSpread, []raygo.Bundle{small, small, small, small}, "bagb"},
		{raygo.GroupStrictPack, []raygo.Bundle{large, small, small}, ""},
		{raygo.GroupStrictSpread, []raygo.Bundle{small, small, large}, "agb"},
		{raygo.GroupStrictSpread, []raygo.Bundle{small, small, small, small}, ""},
	} {
		at := make([]string, len(c.bundles))
		for _, s := range Plan(&raygo.GroupOptions{Strategy: c.strategy, Bundles: c.bundles}, at, machines) {
			at[s.Bundle] = s.Peer
		}
		if got := strings.Join(at, ""); got != c.want {
			t.Errorf("%s of %+v is planned as %q, want %q", c.strategy, c.bundles, got, c.want)
		}
	}
}
