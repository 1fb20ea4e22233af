package launch

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/devices"
	"github.com/raygo/raygo/internal/ipc"
)

func TestAMDsGPUsAreShownByBothVariables(t *testing.T) {
	vars := map[string]string{"HIP_VISIBLE_DEVICES": "0,1,2,3"}
	showDevices(vars, nil, &Spec{GPUIDs: []string{"2"}, AMD: true}, true)
	if want := (map[string]string{"HIP_VISIBLE_DEVICES": "2", "CUDA_VISIBLE_DEVICES": "2"}); !maps.Equal(vars, want) {
		t.Errorf("have %v, want %v", vars, want)
	}
}

func TestAPythonWorkerMayAskToSeeNoGPUsAtAPeerThatOffersNone(t *testing.T) {
	vars := map[string]string{"RAY_ACCEL_ENV_VAR_OVERRIDE_ON_ZERO": "1"}
	showDevices(vars, nil, &Spec{Env: map[string]string{ipc.PythonVariable: "python"}}, false)
	if visible, set := vars["CUDA_VISIBLE_DEVICES"]; !set || visible != "" {
		t.Errorf("have %v, want an empty CUDA_VISIBLE_DEVICES", vars)
	}
}

// variables spells out a list in which CUDA:0 stands for CUDA_VISIBLE_DEVICES=0.
func variables(short string) []string {
	return strings.Fields(strings.ReplaceAll(short, ":", "_VISIBLE_DEVICES="))
}

func TestAWorkerKeepsToItsPeersDevices(t *testing.T) {
	for _, tt := range []struct {
		peer, driver, want string
		spec               Spec
	}{
		{peer: "CUDA:2,3", driver: "CUDA:0,2 HIP:0 CUDA_DEVICE_ORDER=PCI_BUS_ID", want: "CUDA:2,3"},
		{peer: "CUDA:2,3", driver: "CUDA:3", want: "CUDA:3"},
		{peer: "CUDA:", want: "CUDA:"},
		{driver: "CUDA:0", want: "CUDA:", spec: Spec{GPULimit: variables("CUDA:")}},
		{peer: "ROCR:2", driver: "ROCR:3", want: "CUDA:0 HIP:0 ROCR:2", spec: Spec{AMD: true, GPUIDs: []string{"0"}}},
		{peer: "ZE_AFFINITY_MASK=1", driver: "ZE_AFFINITY_MASK=0", want: "ZE_AFFINITY_MASK=1"},
		{driver: "TPU_VISIBLE_CHIPS=0", spec: Spec{Away: true}},
	} {
		tt.spec.Driver, tt.spec.Env = variables(tt.driver), map[string]string{ipc.PythonVariable: "{}"}
		have := slices.DeleteFunc(environ(variables(tt.peer), &tt.spec, "", false), func(kv string) bool {
			return strings.HasPrefix(kv, "RAYGO_") || kv == "TMPDIR="
		})
		if !slices.Equal(have, variables(tt.want)) {
			t.Errorf("peer %q, driver %q: have %q, want %q", tt.peer, tt.driver, have, tt.want)
		}
	}
}

func TestAWorkerSeesTheDevicesThatItHolds(t *testing.T) {
	const picks, order = "RAY_EXPERIMENTAL_NOSET_CUDA_VISIBLE_DEVICES=1", " CUDA_DEVICE_ORDER=PCI_BUS_ID"
	const bounds = " TPU_HOST_BOUNDS=1,1,1 TPU_CHIPS_PER_HOST_BOUNDS=1,2,1"
	gpu := Spec{GPUIDs: []string{"2"}, GPUsByBus: true}
	holding := func(resource string, ids ...string) Spec {
		return Spec{Accelerators: map[string][]string{resource: ids}, PeersTPUs: 4}
	}
	for _, tt := range []struct {
		peer, job, want string
		spec            Spec
		asGiven         string
	}{
		{job: "CUDA:2,3", want: "CUDA:2" + order, spec: gpu},
		{job: "CUDA: " + picks, want: picks + order, spec: gpu},
		{job: "CUDA:2,3 CUDA_DEVICE_ORDER=FASTEST_FIRST " + picks, want: picks + order, spec: gpu},
		{job: "CUDA:2,3 " + picks, want: "CUDA:2,3 " + picks + order, spec: gpu, asGiven: "1"},
		{peer: "CUDA:2,5", job: "CUDA:5 " + picks, want: "CUDA:2,5 " + picks, spec: Spec{GPUIDs: []string{"5"}}},
		{peer: "ASCEND_RT:4,5", want: "ASCEND_RT:5", spec: holding("NPU", "5")},
		{want: "TPU_VISIBLE_CHIPS=2,3" + bounds, spec: holding("TPU", "2", "3")},
		{job: "TPU_VISIBLE_CHIPS=0", spec: holding("TPU", "0", "1", "2", "3")},
	} {
		tt.spec.Env = map[string]string{ipc.PythonVariable: "{}", devices.AsGivenVariable: tt.asGiven}
		have := variablesOf(variables(tt.job))
		showDevices(have, variables(tt.peer), &tt.spec, true)
		if !maps.Equal(have, variablesOf(variables(tt.want))) {
			t.Errorf("peer %q, job %q: have %q, want %q", tt.peer, tt.job, have, tt.want)
		}
	}
}
