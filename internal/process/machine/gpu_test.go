//go:build linux && !portable

package machine

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// environment is one with these variables, each given as NAME=VALUE.
func environment(variables ...string) func(string) (string, bool) {
	return func(name string) (string, bool) {
		for _, kv := range variables {
			if value, ok := strings.CutPrefix(kv, name+"="); ok {
				return value, true
			}
		}
		return "", false
	}
}

var twoInProc = map[string]string{
	"proc/meminfo": meminfo,
	"proc/driver/nvidia/gpus/0000:01:00.0/information": "Model: \t\t Tesla T4\nGPU UUID: GPU-aa\n",
	"proc/driver/nvidia/gpus/0000:02:00.0/information": "Model: \t\t NVIDIA L40S\nGPU UUID: GPU-bb\n",
	"dev/nvidia0": "", "dev/nvidia1": "",
}

func TestOnlyVisibleGPUsAreOffered(t *testing.T) {
	root := tree(t, twoInProc)
	for _, tt := range []struct {
		visible string
		gpus    int
		want    []string
		model   string
	}{
		{"1", -1, []string{"1"}, "L40S"},
		{"GPU-aa", -1, []string{"GPU-aa"}, "T4"},
		{"GPU-bb, 0", -1, []string{"GPU-bb", "0"}, ""},
		{"0,1,2", -1, []string{"0", "1"}, ""},
		{"1,-1,0", -1, []string{"1"}, "L40S"},
		{"1,7,0", -1, []string{"1"}, "L40S"},
		{"GPU-b,GPU-cc,0", -1, []string{"GPU-b"}, "L40S"},
		{"GPU-", -1, nil, ""},
		{"0,GPU-aa", -1, nil, ""},
		{"none", -1, nil, ""},
		{"all", -1, nil, ""},
		{"", -1, nil, ""},
		{"NoDevFiles", -1, nil, ""},
		{"4,5,6", 3, []string{"4", "5", "6"}, ""},
		{"4,5,6", 1, []string{"4"}, ""},
	} {
		env := environment("CUDA_VISIBLE_DEVICES=" + tt.visible)
		m, err := Detect(context.Background(), Options{Root: root, GPUs: tt.gpus, Env: env})
		if err != nil || !slices.Equal(m.GPUIDs, tt.want) || m.GPUModel != tt.model {
			t.Errorf("%d of %q: have %q %q, %v; want %q %q",
				tt.gpus, tt.visible, m.GPUIDs, m.GPUModel, err, tt.want, tt.model)
		}
	}
	_, err := Detect(context.Background(), Options{Root: root, GPUs: 2, Env: environment("CUDA_VISIBLE_DEVICES=1")})
	if err == nil || !strings.Contains(err.Error(), "CUDA_VISIBLE_DEVICES") {
		t.Errorf("two GPUs of one that is visible: %v", err)
	}
}

func TestSMIWinsOverTheDriversFiles(t *testing.T) {
	root := tree(t, twoInProc)
	for name, tt := range map[string]struct {
		listing string
		code    int
		want    []string
		model   string
	}{
		"one of two":  {"GPU 0: Tesla V100-SXM2-16GB (UUID: GPU-bb)", 0, []string{"GPU-bb"}, "V100"},
		"none":        {"No devices found.", 6, nil, ""},
		"broken":      {"Failed to initialize NVML: Unknown Error", 255, nil, ""},
		"one broken":  {"GPU 0: Tesla T4 (UUID: GPU-aa)\nGPU 1: Unknown Error", 255, []string{"GPU-aa"}, "T4"},
		"Jetson":      {"GPU 0: Orin (nvgpu) (UUID: 11-aa)", 0, []string{"0"}, "Orin-(nvgpu)"},
		"broken form": {"GPU 0: a form of the future", 0, nil, ""},
		"MIG": {`GPU 0: NVIDIA A100-SXM4-40GB (UUID: GPU-aa)
  MIG 3g.20gb     Device  0: (UUID: MIG-c6-d4)
  MIG 3g.20gb     Device  1: (UUID: MIG-GPU-aa/2/0)
GPU 1: NVIDIA A100 80GB PCIe (UUID: GPU-bb)`, 0, []string{"MIG-c6-d4", "MIG-GPU-aa/2/0", "GPU-bb"}, ""},
		"only MIG": {
			"GPU 0: NVIDIA A100 (UUID: GPU-aa)\n  MIG 1g.5gb Device 0: (UUID: MIG-c6)", 0, []string{"MIG-c6"},
			"A100-MIG-1g.5gb",
		},
	} {
		smi := filepath.Join(t.TempDir(), "smi")
		script := fmt.Sprintf("#!/bin/sh\necho '%s'\nexit %d\n", tt.listing, tt.code)
		if err := os.WriteFile(smi, []byte(script), 0o755); err != nil {
			t.Fatal(err)
		}
		m, err := Detect(context.Background(), Options{Root: root, GPUs: -1, SMI: smi})
		if err != nil || !slices.Equal(m.GPUIDs, tt.want) || m.GPUModel != tt.model {
			t.Errorf("%s: have %q %q, %v; want %q %q", name, m.GPUIDs, m.GPUModel, err, tt.want, tt.model)
		}
		if (m.GPUWarning != "") != strings.Contains(name, "broken") {
			t.Errorf("%s: the warning is %q", name, m.GPUWarning)
		}
	}
}

func TestAMD(t *testing.T) {
	files := map[string]string{"proc/meminfo": meminfo, kfdNodes + "/0/properties": "cpu_cores_count 8\nsimd_count 0\n"}
	files["dev/kfd"] = ""
	for node := 1; node <= 4; node++ {
		files[fmt.Sprintf("%s/%d/properties", kfdNodes, node)] = fmt.Sprintf(
			"simd_count 416\ndevice_id 29711\ndrm_render_minor %d\n", 127+node)
		if node != 2 { // the container was not given this one
			files[fmt.Sprint("dev/dri/renderD", 127+node)] = ""
		}
	}
	root := tree(t, files)
	for _, tt := range []struct{ env, want []string }{
		{nil, []string{"0", "1", "2"}},
		{[]string{"HIP_VISIBLE_DEVICES=2"}, []string{"2"}},
		{[]string{"CUDA_VISIBLE_DEVICES=1"}, []string{"1"}},
		{[]string{"ROCR_VISIBLE_DEVICES=1,2", "CUDA_VISIBLE_DEVICES=1,2"}, []string{"0", "1"}},
		{[]string{"ROCR_VISIBLE_DEVICES=1,2", "HIP_VISIBLE_DEVICES=1"}, []string{"1"}},
	} {
		m, err := Detect(context.Background(), Options{Root: root, GPUs: -1, Env: environment(tt.env...)})
		if err != nil || !slices.Equal(m.GPUIDs, tt.want) || m.GPUVendor != AMD || m.GPUModel != "AMD-Instinct-MI210" {
			t.Errorf("%q: have %+v, %v; want %q", tt.env, m, err, tt.want)
		}
	}
}

func TestAGPUWhoseDeviceIsMissingIsLeftOutWithTheReason(t *testing.T) {
	files := maps.Clone(twoInProc)
	delete(files, "dev/nvidia0")
	m, err := Detect(t.Context(), Options{Root: tree(t, files), GPUs: -1})
	if err != nil || !slices.Equal(m.GPUIDs, []string{"GPU-bb"}) || !slices.Equal(m.GPUAliases, []string{"0"}) {
		t.Errorf("have %+v, %v", m, err)
	}
	if lines := gpusLeftOut(m); len(lines) != 1 || !strings.HasPrefix(lines[0].Value, "GPU-aa (T4): cannot open") {
		t.Errorf("the doctor says %+v", lines)
	}
}

func TestBuiltInGraphicsCountOnlyAloneAndWithROCm(t *testing.T) {
	const builtIn = "simd_count 4\nsimd_per_cu 2\ngfx_target_version 100306\ndrm_render_minor 128\n"
	const card = "simd_count 192\nsimd_per_cu 2\ngfx_target_version 110000\ndrm_render_minor 128\n"
	for _, tt := range []struct {
		second, file string
		gpus         int
		want         []string
	}{
		{"simd_count 0", "other", -1, nil},
		{"simd_count 0", "other", 1, []string{"0"}},
		{"simd_count 0", "opt/rocm/bin/rocminfo", -1, []string{"0"}},
		{card, "opt/rocm/bin/rocminfo", -1, []string{"1"}}, // HIP still counts the other one
		{card, "other", 1, []string{"1"}},
	} {
		root := tree(t, map[string]string{
			"proc/meminfo": meminfo, "dev/kfd": "", "dev/dri/renderD128": "", tt.file: "",
			kfdNodes + "/0/properties": builtIn, kfdNodes + "/1/properties": tt.second,
		})
		m, err := Detect(t.Context(), Options{Root: root, GPUs: tt.gpus})
		if err != nil || !slices.Equal(m.GPUIDs, tt.want) || m.GPUsByBus {
			t.Errorf("%+v: have %+v, %v", tt, m, err)
		}
	}
}

func TestWhoWantsOneGPUOfAWorkstationGetsTheLargest(t *testing.T) {
	smi := filepath.Join(t.TempDir(), "smi")
	const script = `#!/bin/sh
[ "$1" = -L ] && printf 'GPU 0: NVIDIA T400 (UUID: GPU-aa)\nGPU 1: NVIDIA A40 (UUID: GPU-bb)\n' && exit
printf 'GPU-aa, NVIDIA T400, 0, 300, 2048\nGPU-bb, NVIDIA A40, 0, 0, 46068\n'`
	if err := os.WriteFile(smi, []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	m, err := Detect(t.Context(), Options{Root: tree(t, twoInProc), GPUs: 1, SMI: smi})
	if have := fmt.Sprint(m.GPUIDs, m.GPUAliases, m.GPUCards, m.GPUsByBus); have != "[GPU-bb] [1] [GPU-bb] true" {
		t.Errorf("have %s, %v", have, err)
	}
}

func TestDeclaredAcceleratorsAreNamedByThePeersVariable(t *testing.T) {
	m, err := Detect(t.Context(), Options{
		Root:      tree(t, twoInProc),
		Resources: map[string]float64{"neuron_cores": 3, "TPU": 2, "NPU": 2, "HPU": 0.5, "licence": 1},
		Env:       environment("NEURON_RT_VISIBLE_CORES=4-7", "ASCEND_RT_VISIBLE_DEVICES=3"),
	})
	if have := fmt.Sprint(m.Accelerators); have != "map[TPU:[0 1] neuron_cores:[4 5 6]]" || len(m.Unnumbered) != 2 {
		t.Errorf("have %s, and not %q: %v", have, m.Unnumbered, err)
	}
}

func TestASlurmJobOffersOnlyItsOwnGPUs(t *testing.T) {
	root := tree(t, twoInProc)
	for variable, want := range map[string][]string{
		"":                       nil,
		"SLURM_JOB_GPUS=1":       {"GPU-bb"},
		"SLURM_JOB_GPUS=4,5":     {"GPU-aa", "GPU-bb"}, // a control group hides the others
		"CUDA_VISIBLE_DEVICES=1": {"1"},
	} {
		m, err := Detect(t.Context(), Options{Root: root, GPUs: -1, Env: environment("SLURM_CPUS_ON_NODE=1", variable)})
		if err != nil || !slices.Equal(m.GPUIDs, want) || (m.GPUWarning != "") != (want == nil) {
			t.Errorf("%q: have %+v, %v; want %q", variable, m, err, want)
		}
	}
}

func TestModelsHaveRaysNames(t *testing.T) {
	for name, want := range map[string]string{
		"NVIDIA H100 80GB HBM3":                        "H100",
		"NVIDIA RTX PRO 6000 Blackwell Server Edition": "RTX-PRO-6000",
		"Quadro RTX 8000":                              "RTX-8000",
		"NVIDIA GeForce RTX 3080 Ti":                   "GeForce-RTX-3080-Ti",
		"NVIDIA TITAN V":                               "TITAN-V",
		"Tesla K40m":                                   "K40",
	} {
		if have := nvidiaModel(name); have != want {
			t.Errorf("%s is %q, want %q", name, have, want)
		}
	}
}

func TestAFailingSMIIsNotPassedOverInSilence(t *testing.T) {
	for script, want := range map[string]string{
		"echo 'GPU 0: NVIDIA A100 (UUID: GPU-01)'; exit 15": "only the 1 GPUs it listed",
		"exit 9": "no GPU of NVIDIA's counts",
	} {
		smi := filepath.Join(t.TempDir(), "smi")
		if err := os.WriteFile(smi, []byte("#!/bin/sh\n"+script), 0o700); err != nil {
			t.Fatal(err)
		}
		m, err := Detect(t.Context(), Options{Root: tree(t, twoInProc), GPUs: -1, SMI: smi, Env: environment()})
		if err != nil || !strings.Contains(m.GPUWarning, want) {
			t.Errorf("%s: have %+v, %v", script, m, err)
		}
	}
}
