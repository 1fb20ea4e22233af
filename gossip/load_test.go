package gossip

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	raygo "github.com/raygo/raygo"
)

func TestALoadCarriesWhatIsFree(t *testing.T) {
	self := NewSelfLoad(map[string]float64{raygo.CPU: 1.5, raygo.GPU: 0.3, raygo.Memory: 1 << 33, "taken": 0}, 7)
	sent := message{Kind: kindPush, Loads: []Load{{Free: self.Free, Other: self.Other}}}
	m, err := parse(sent.bytes())
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]raygo.Quantity{
		raygo.CPU: raygo.Unit * 3 / 2, raygo.GPU: raygo.Unit * 3 / 10, raygo.Memory: 1 << 33,
	}
	if got := m.Loads[0].Resources(); !maps.Equal(got, want) {
		t.Errorf("free are %v, want %v", got, want)
	}
}

func TestALoadIsBounded(t *testing.T) {
	long := strings.Repeat("A", maxOtherName+1)
	free := map[string]float64{raygo.GPU: 1, raygo.Memory: 1, long: 1}
	for i := range 100 {
		free[fmt.Sprint("B", i)] = 1
	}
	got := NewSelfLoad(free, 0).Other
	if len(got) != maxOther || got[raygo.GPU] == 0 || got[raygo.Memory] == 0 || got[long] != 0 {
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
