package launch

import (
	"maps"
	"testing"
)

func TestAMDsGPUsAreShownByBothVariables(t *testing.T) {
	vars := map[string]string{"HIP_VISIBLE_DEVICES": "0,1,2,3"}
	showGPUs(vars, nil, &Spec{GPUIDs: []string{"2"}, AMD: true}, true)
	if want := (map[string]string{"HIP_VISIBLE_DEVICES": "2", "CUDA_VISIBLE_DEVICES": "2"}); !maps.Equal(vars, want) {
		t.Errorf("have %v, want %v", vars, want)
	}
}
