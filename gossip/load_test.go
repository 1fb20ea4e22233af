package gossip

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/model"
)

func TestALoadCarriesWhatIsFree(t *testing.T) {
	self := NewSelfLoad(map[string]float64{model.CPU: 1.5, model.GPU: 0.3, model.Memory: 1 << 33, "taken": 0}, 7)
	sent := message{Kind: kindPush, Loads: []Load{{Free: self.Free, Other: self.Other}}}
	m, err := parse(sent.bytes())
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]model.Quantity{
		model.CPU: model.Unit * 3 / 2, model.GPU: model.Unit * 3 / 10, model.Memory: 1 << 33,
	}
	if got := m.Loads[0].Resources(); !maps.Equal(got, want) {
		t.Errorf("free are %v, want %v", got, want)
	}
}

func TestALoadIsBounded(t *testing.T) {
	long := strings.Repeat("A", maxOtherName+1)
	free := map[string]float64{model.GPU: 1, model.Memory: 1, long: 1}
	for i := range 100 {
		free[fmt.Sprint("B", i)] = 1
	}
	got := NewSelfLoad(free, 0).Other
	if len(got) != maxOther || got[model.GPU] == 0 || got[model.Memory] == 0 || got[long] != 0 {
		t.Errorf("the load has %v", got)
	}
}

func TestWhatUsersHoldIsBounded(t *testing.T) {
	v := NewView("self", func(string, []byte, []byte) bool { return true })
	if _, err := v.Put(&Advert{Peer: "other", Incarnation: 1}); err != nil {
		t.Fatal(err)
	}
	load := Load{Peer: "other", Incarnation: 1, Held: map[uint32]uint64{}}
	for user := range uint32(10 * maxUsers) {
		load.Held[user] = 1
	}
	m, err := parse((&message{Kind: kindPush, Loads: []Load{load}}).bytes())
	if err != nil {
		t.Fatal(err)
	}
	v.PutLoad(m.Loads[0])
	if n := len(v.Load("other").Held); n != maxUsers {
		t.Errorf("%d users are kept, want %d", n, maxUsers)
	}
}
