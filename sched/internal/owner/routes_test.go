package owner

import (
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
	"github.com/raygo/raygo/sched/internal/job"
)

func TestAnActorForgetsTheRoutesOfProcessesThatHaveEnded(t *testing.T) {
	const living = 1
	state := job.New(model.JobID{1})
	state.Apply(&job.Join{Proc: living, Peer: "a"}, nil)
	a := &actor{o: &Owner{State: state}}
	for proc := range model.ProcID(1000) {
		a.note(msg.Route{ID: uint64(proc), Proc: proc})
	}
	if granted := a.routes.granted; len(granted) > 100 || granted[living].Proc != living {
		t.Errorf("it has %d routes, and for the living process %+v", len(granted), granted[living])
	}
}
