package inspect

import (
	"math/rand/v2"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/node/internal/history"
)

// Who pages through a list while tasks begin and end sees each once, and in order.
func TestPagesWhileTasksGoOn(t *testing.T) {
	r, job := rand.New(rand.NewPCG(1, 2)), model.NewJobID()
	tasks := make([]history.Attempt, 1000)
	for i := range tasks {
		tasks[i] = history.Attempt{Task: model.NewTaskID(job, 1, uint32(i)), Created: int64(i + 1)}
	}
	now, next := int64(10_000), 0 // the first so many have begun
	goOn := func(n int) {
		for range n {
			now++
			if next < len(tasks) {
				tasks[next].Started = now - int64(r.IntN(3)) // some at the same moment
				next++
			}
			if k := &tasks[r.IntN(next)]; k.Ended == 0 {
				k.Ended = now
			}
		}
	}
	goOn(400)
	had, page, pages := len(tasks), "", 0
	seen := map[model.TaskID]int{}
	for last := (*position)(nil); ; pages++ {
		after, err := parsePage(page)
		if err != nil {
			t.Fatal(err)
		}
		p := pick{after: after, most: 7}
		for _, i := range r.Perm(len(tasks)) {
			p.add(&tasks[i])
		}
		p.cut()
		for i := range p.kept {
			at := p.kept[i].at
			if last != nil && at.compare(*last) <= 0 {
				t.Fatalf("%+v comes after %+v", at, *last)
			}
			last = &at
			seen[at.task]++
		}
		if !p.more {
			break
		}
		page = p.kept[len(p.kept)-1].at.page()
		goOn(3)
	}
	for i := range had {
		if n := seen[tasks[i].Task]; n != 1 {
			t.Errorf("task %d was shown %d times", i, n)
		}
	}
	for task, n := range seen {
		if n > 1 {
			t.Errorf("task %s was shown %d times", task, n)
		}
	}
	if pages < had/7 {
		t.Errorf("%d pages", pages)
	}
}

func TestPagesThatAreNone(t *testing.T) {
	good := position{at: 5, task: model.NewTaskID(model.NewJobID(), 1, 1), attempt: 3}
	if p, err := parsePage(good.page()); err != nil || *p != good {
		t.Errorf("%+v came back as %+v, %v", good, p, err)
	}
	for _, s := range []string{"w", "x", "5-", "5-00-0", good.page() + "-1", "w" + good.page(), " " + good.page()} {
		if p, err := parsePage(s); err == nil {
			t.Errorf("%q is %+v", s, p)
		}
	}
}

// What can be told without a row is told as it would be with one.
func TestConditionsWithoutARow(t *testing.T) {
	peer, job := "elsewhere", model.NewJobID()
	task := model.NewTaskID(job, 1, 1)
	records := []history.Attempt{
		{Task: task, Function: "f", State: model.Running, PID: 7},
		{Task: task, Parent: task, Function: "g", State: model.Finished, Peer: &peer, Started: 1, Ended: 2},
		{Task: model.NewTaskID(model.NewJobID(), 1, 1), Function: "f", State: model.Failed, Ended: 2, Retried: true},
	}
	for _, column := range []string{
		"func_name", "state", "error_type", "peer_id", "job_id", "parent_task_id", "worker_pid", "attempt", "depth",
		"task_id", "number", "function", "retried", "rerun",
	} {
		for _, value := range []string{
			"", "f", "RUNNING", "FAILED", "NONE", "self", peer, job.String(), task.String(), "7", "0", "true",
		} {
			for _, op := range []string{"=", "!="} {
				f, err := newFilter[ipc.TaskRow](&ipc.Query{Filters: []string{column + op + value}})
				if err != nil {
					t.Fatal(err)
				}
				l := taskList{filter: &filter[ipc.TaskRow]{conditions: f.conditions}}
				l.plan("self")
				tests, rest := l.tests, l.conditions
				if len(tests) != 1 || len(rest) != 0 {
					t.Fatalf("%s: %d tests", column, len(tests))
				}
				for i := range records {
					row := records[i].Row("self")
					if want, got := f.meets(&row), tests[0](&records[i]); got != want {
						t.Errorf("%s%s%s of %+v is %v, with a row %v", column, op, value, row, got, want)
					}
				}
			}
		}
	}
}
