//go:build slow

package drill

import (
	"reflect"
	"testing"
)

func TestANameGivesItsDrillAgain(t *testing.T) {
	for seed := range uint64(100) {
		drawn, _ := Draw("", seed)
		again, err := Draw(drawn.String(), 0)
		if err != nil || !reflect.DeepEqual(again, drawn) {
			t.Fatalf("%s gives %s, %v", drawn, again, err)
		}
	}
	if d, err := Draw("kill,drain", 1); err == nil {
		t.Errorf("a name with two first faults gives %s", d)
	}
}
