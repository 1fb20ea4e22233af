package router

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/raygo/raygo/internal/msg"
)

func TestAClientSpeaksToTheRegistryOnlyForItsUser(t *testing.T) {
	own, other := msg.Key{User: "ann"}, msg.Key{User: "bob"}
	sent := &msg.Registry{
		Request: &msg.RegistryRequest{Key: other, Peers: []string{"known", "unknown"}},
		Checked: &msg.NameChecked{Check: msg.NameCheck{Key: other}},
		Report:  &msg.NameReport{Names: []msg.ReportedName{{Key: other}, {Key: own}}},
		Status:  &msg.RegistryStatus{}, Log: &msg.RegistryLog{}, Lost: &msg.NameLost{}, Wakes: true,
	}
	want := &msg.Registry{
		Request: &msg.RegistryRequest{Key: own, Peers: []string{"known"}},
		Checked: &msg.NameChecked{Check: msg.NameCheck{Key: own}},
		Report:  &msg.NameReport{Names: []msg.ReportedName{{Key: own}}},
	}
	if diff := cmp.Diff(want, ownPart("ann", sent, func(peer string) bool { return peer != "known" })); diff != "" {
		t.Error(diff)
	}
}
