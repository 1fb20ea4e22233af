package gang

import (
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func TestPlan(t *testing.T) {
	const one = model.Unit
	machine := func(name string, cpus model.Quantity, gpus ...model.Quantity) Machine {
		room := msg.Space{Amounts: map[string]model.Quantity{model.CPU: cpus}, GPUs: gpus}
		return Machine{Peer: name, Labels: map[string]string{"name": name}, Room: room}
	}
	machines := []Machine{machine("a", 2*one), machine("b", 4*one), machine("g", one, one/2, one/2)}
	small, large := model.Bundle{CPU: one}, model.Bundle{CPU: 3 * one}
	for _, c := range []struct {
		strategy model.GroupStrategy
		bundles  []model.Bundle
		want     string // the peer of each bundle
	}{
		{model.GroupPack, []model.Bundle{small, large}, "bb"},
		{model.GroupPack, []model.Bundle{large, small, small}, "bba"},
		{model.GroupPack, []model.Bundle{large, large}, ""},
		{model.GroupPack, []model.Bundle{{CPU: one, Selector: "name=a"}}, "a"},
		{model.GroupPack, []model.Bundle{{GPU: one / 2}, {GPU: one / 2}}, "gg"},
		{model.GroupPack, []model.Bundle{{GPU: one}}, ""},
		{model.GroupSpread, []model.Bundle{small, small, small, small}, "bagb"},
		{model.GroupStrictPack, []model.Bundle{large, small, small}, ""},
		{model.GroupStrictSpread, []model.Bundle{small, small, large}, "agb"},
		{model.GroupStrictSpread, []model.Bundle{small, small, small, small}, ""},
	} {
		at := make([]string, len(c.bundles))
		for _, s := range Plan(&model.GroupOptions{Strategy: c.strategy, Bundles: c.bundles}, at, machines) {
			at[s.Bundle] = s.Peer
		}
		if got := strings.Join(at, ""); got != c.want {
			t.Errorf("%s of %+v is planned as %q, want %q", c.strategy, c.bundles, got, c.want)
		}
	}
}
