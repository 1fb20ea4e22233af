package launch

import (
	"maps"
	"testing"

	"github.com/raygo/raygo/sdk/ipc"
)

func TestAMDsGPUsAreShownByBothVariables(t *testing.T) {
	vars := map[string]string{"HIP_VISIBLE_DEVICES": "0,1,2,3"}
	showGPUs(vars, nil, &Spec{GPUIDs: []string{"2"}, AMD: true}, true)
	if want := (map[string]string{"HIP_VISIBLE_DEVICES": "2", "CUDA_VISIBLE_DEVICES": "2"}); !maps.Equal(vars, want) {
		t.Errorf("have %v, want %v", vars, want)
	}
}

func TestAPythonWorkerMayAskToSeeNoGPUsAtAPeerThatOffersNone(t *testing.T) {
	vars := map[string]string{"RAY_ACCEL_ENV_VAR_OVERRIDE_ON_ZERO": "1"}
	showGPUs(vars, nil, &Spec{Env: map[string]string{ipc.PythonVariable: "python"}}, false)
	if visible, set := vars["CUDA_VISIBLE_DEVICES"]; !set || visible != "" {
		t.Errorf("have %v, want an empty CUDA_VISIBLE_DEVICES", vars)
	}
}
