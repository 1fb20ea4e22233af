package executor

import (
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func fourGPUs(c *msg.Config) {
	c.Resources.GPUIDs = []string{"GPU-aa", "GPU-bb", "GPU-cc", "GPU-dd"}
	c.Resources.GPUAliases = []string{"0", "1", "2", "3"}
}

func oneGPU(choice string) func(*model.Options) {
	return func(o *model.Options) { o.GPU, o.Env = model.Unit, map[string]string{msg.DevicesVariable: choice} }
}

// shown lists the devices of each worker that was started.
func (r *rig) shown() (all []string) {
	for _, e := range effects[*msg.StartWorker](r) {
		all = append(all, strings.Join(append(e.GPUs, e.Accelerators["NPU"]...), ","))
	}
	return all
}

func TestAClassGetsOnlyTheGPUsThatItChose(t *testing.T) {
	r := newRig(t, 8, fourGPUs)
	picky := r.class(oneGPU("GPU=3,GPU-c,9"))
	for range 3 {
		r.assign(picky, 0)
	}
	r.expect("devices", r.shown(), []string{"GPU-cc", "GPU-dd"})
	r.expect("what the third task lacks", strings.Contains(picky.lacks, "allows only 3,GPU-c,9"), true)
	r.do(func() { picky.Claim(msg.NextTask{}) })
	r.assign(r.class(oneGPU("")), 0)
	r.expect("devices beside the claim", r.shown(), []string{"GPU-cc", "GPU-dd", "GPU-aa"})
	r.expect("refused", strings.Contains(r.class(oneGPU("GPU=7")).refusal, "CUDA_VISIBLE_DEVICES"), true)
}

func TestADriversListCountsUnlessTheClassHasItsOwn(t *testing.T) {
	for _, tt := range []struct{ ofDriver, own, want string }{
		{"GPU=2,3", "", "GPU-cc"}, {"GPU=2,3", "GPU=1", "GPU-bb"}, {"GPU=7", "", "GPU-aa"}, {"TPU=1", "", "GPU-aa"},
	} {
		r := newRig(t, 8, fourGPUs)
		j := r.x.Open(model.JobID{1}, "owner")
		j.SetDevices(msg.DeviceChoice(tt.ofDriver))
		spec := &msg.ClassOf{Class: 1, Options: model.DefaultOptions()}
		oneGPU(tt.own)(&spec.Options)
		r.assign(j.Define(spec), 0)
		r.expect(tt.ofDriver+" and "+tt.own, r.shown(), []string{tt.want})
		r.expect("hinted", len(effects[*msg.Warn](r)) > 0, tt.want == "GPU-cc")
	}
}

func TestBundlesKeepToTheChosenGPUs(t *testing.T) {
	r := newRig(t, 8, fourGPUs)
	group := model.NewTaskID(model.JobID{1}, 1, 99)
	cl := r.class(oneGPU(""), func(o *model.Options) { o.Group = &model.Membership{ID: group} })
	free := r.x.Survey(&msg.Survey{Job: cl.job.id, Devices: "GPU=2"}).Free.GPUs
	r.expect("free GPUs", free, []model.Quantity{0, 0, model.Unit, 0})
	bundles := []msg.Bundle{{Bundle: model.Bundle{CPU: model.Unit, GPU: model.Unit}}}
	r.do(func() {
		cl.job.Reserve(&msg.Reserve{Holding: msg.Holding{Group: group}, Bundles: bundles, Devices: "GPU=2"})
	})
	r.assign(cl, 0)
	r.expect("devices", r.shown(), []string{"GPU-cc"})
}

func TestALeaseDoesNotPassToAClassThatChoseOtherGPUs(t *testing.T) {
	r := newRig(t, 8, fourGPUs)
	first := r.class(oneGPU(""))
	spec := &msg.ClassOf{Class: 9, Options: model.DefaultOptions()}
	oneGPU("GPU=3")(&spec.Options)
	second := first.job.Define(spec)
	r.assign(first, 0)
	r.finish(r.last(), time.Millisecond)
	r.do(func() { second.TakeSlotOf(first) })
	r.assign(second, 0)
	r.expect("devices", r.shown(), []string{"GPU-aa", "GPU-dd"})
}

// Any amounts that fit the total run together, as for other custom resources.
func TestDeclaredAcceleratorsAreNumbered(t *testing.T) {
	for _, tt := range []struct {
		each model.Quantity
		want []string
	}{
		{model.Unit, []string{"4", "5", "6"}},
		{2 * model.Unit, []string{"4,5"}},
		{3 * model.Unit / 2, []string{"4,5", "6,5"}},
		{3 * model.Unit / 4, []string{"4", "5", "6", "4,5,6"}},
	} {
		r := newRig(t, 8, func(c *msg.Config) {
			c.Resources.Custom = map[string]model.Quantity{"NPU": 3 * model.Unit}
			c.Resources.Accelerators = map[string][]string{"NPU": {"4", "5", "6"}}
		})
		cl := r.class(func(o *model.Options) { o.Custom = map[string]model.Quantity{"NPU": tt.each} })
		for range 5 {
			r.assign(cl, 0)
		}
		r.expect("devices for "+tt.each.String(), r.shown(), tt.want)
	}
}
