package machine

import (
	"context"
	"slices"
	"strings"
	"testing"
)

func TestOnlyVisibleGPUsAreOffered(t *testing.T) {
	root := tree(t, map[string]string{
		"proc/meminfo": meminfo,
		"proc/driver/nvidia/gpus/0000:01:00.0/information": "GPU UUID: GPU-aa\n",
		"proc/driver/nvidia/gpus/0000:02:00.0/information": "GPU UUID: GPU-bb\n",
	})
	for _, tt := range []struct {
		visible string
		gpus    int
		want    []string
	}{
		{"1", -1, []string{"1"}},
		{"GPU-bb, 0", -1, []string{"GPU-bb", "0"}},
		{"0,1,2", -1, []string{"0", "1"}},
		{"1,-1,0", -1, []string{"1"}},
		{"", -1, nil},
		{"NoDevFiles", -1, nil},
		{"4,5,6", 3, []string{"4", "5", "6"}},
		{"4,5,6", 1, []string{"4"}},
	} {
		m, err := Detect(context.Background(), Options{Root: root, GPUs: tt.gpus, Visible: &tt.visible})
		if err != nil || !slices.Equal(m.GPUIDs, tt.want) {
			t.Errorf("%d of %q: have %q, %v; want %q", tt.gpus, tt.visible, m.GPUIDs, err, tt.want)
		}
	}
	one := "1"
	_, err := Detect(context.Background(), Options{Root: root, GPUs: 2, Visible: &one})
	if err == nil || !strings.Contains(err.Error(), "CUDA_VISIBLE_DEVICES") {
		t.Errorf("two GPUs of one that is visible: %v", err)
	}
}
