package failover

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

func TestWhatTheNextOwnerIsAskedAgain(t *testing.T) {
	task := model.NewTaskID(theJob, 1, 1)
	objects := []model.ObjectID{task.Object(0)}
	call, plain := &msg.Submit{Task: task}, model.Options{NumReturns: 1}
	for name, test := range map[string]struct {
		options  model.Options
		requests []msg.Request
		want     string
	}{
		"a call":                   {plain, []msg.Request{call}, "Awaits"},
		"a call without a result":  {model.Options{}, []msg.Request{call}, ""},
		"a generator":              {model.Options{Generator: true}, []msg.Request{call}, "StreamOpen"},
		"a borrowed result":        {plain, []msg.Request{&msg.Borrow{Objects: objects}}, "Awaits"},
		"a result lent to the job": {plain, []msg.Request{&msg.Borrow{Objects: objects, ForJob: true}}, ""},
		"a released result":        {plain, []msg.Request{call, &msg.Release{Objects: objects}}, ""},
		"a result that only the job has released": {
			plain, []msg.Request{call, &msg.Release{Objects: objects, ForJob: true}}, "Awaits",
		},
		"a cancel":                   {plain, []msg.Request{&msg.Cancel{Request: 1}}, "Cancel"},
		"a cancel without an answer": {plain, []msg.Request{&msg.Cancel{Why: &model.Failure{}}}, ""},
	} {
		w := newWaits()
		for i, request := range test.requests {
			w.asked(uint64(i+1), request, &test.options)
		}
		var got []string
		for _, m := range w.again(theJob, 0, uint64(len(test.requests))) {
			got = append(got, strings.TrimPrefix(fmt.Sprintf("%T", m), "*msg."))
		}
		if strings.Join(got, " ") != test.want {
			t.Errorf("%s: asked again with %v, want %q", name, got, test.want)
		}
	}
}

func TestAResultIsStillAwaitedOnceItIsSafe(t *testing.T) {
	task, w := model.NewTaskID(theJob, 1, 1), newWaits()
	w.asked(1, &msg.Submit{Task: task, Proc: 1}, &model.Options{NumReturns: 1})
	w.answered(&msg.Notify{Proc: 1, Object: task.Object(0), Wanted: true, Mode: msg.WantSafe})
	if len(w.again(theJob, 1, 1)) != 1 {
		t.Error("the next owner is not asked for the result")
	}
}
