package usage

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

func TestPointsHaveTheNamedFigures(t *testing.T) {
	if want := slices.Sorted(maps.Keys(ipc.Figures)); !slices.Equal(slices.Sorted(slices.Values(figures[:])), want) {
		t.Errorf("points have %v, ipc.Figures names %v", figures, want)
	}
}

func TestASeriesIsAnHourAndIsThinnedByMeans(t *testing.T) {
	s := New("", false, nil)
	begin := time.UnixMilli(1_700_000_000_000)
	was := Counts{At: begin}
	for i := range 2 * seriesPoints {
		now := Counts{At: was.At.Add(seriesEvery), Running: i, Stored: 7, Ended: was.Ended + float64(10*(i%2))}
		s.add(now, was, &ipc.MachineUse{})
		was = now
	}
	all := s.After("p", time.Time{}, 0)
	if len(all.Times) != seriesPoints || all.Times[seriesPoints-1] != was.At.UnixMilli() ||
		all.Values["running"][0] != float64(seriesPoints) {
		t.Errorf("%d points, the last at %d, the first with %v tasks",
			len(all.Times), all.Times[len(all.Times)-1], all.Values["running"][0])
	}
	if _, ok := all.Values["gpu"]; ok {
		t.Error("a machine without GPUs has figures of them")
	}
	few := s.After("p", begin.Add(time.Hour+7*seriesEvery), 100)
	if len(few.Times) > 100 || len(few.Times) < 50 || few.Times[len(few.Times)-1] != was.At.UnixMilli() {
		t.Errorf("%d points for a width of 100", len(few.Times))
	}
	for name, values := range few.Values {
		if len(values) != len(few.Times) {
			t.Errorf("%s has %d values for %d points", name, len(values), len(few.Times))
		}
	}
	two := s.After("p", was.At.Add(-2*seriesEvery), 1)
	if len(two.Times) != 1 || two.Values["ended"][0] != 1 || two.Values["store"][0] != 7 {
		t.Errorf("the mean of 0 and 2 each second is %v", two.Values["ended"])
	}
	s.gpus = []ipc.GPUUse{{Busy: 1, Memory: 5}, {Busy: 0.5, Memory: 6}}
	s.add(was, was, &ipc.MachineUse{GPUs: s.gpus})
	if v := s.After("p", time.Time{}, 0).Values; v["gpu"][seriesPoints-1] != 0.75 ||
		v["gpu_memory"][seriesPoints-1] != 11 {
		t.Errorf("two GPUs are busy by %v and have %v bytes in use",
			v["gpu"][seriesPoints-1], v["gpu_memory"][seriesPoints-1])
	}
}
