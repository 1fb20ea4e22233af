//go:build slow

package main

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
)

func TestDemoWithSoManyPeers(t *testing.T) {
	home(t)
	code, out, errOut := try(t, "demo", goSource(t, 40), "--peers", "2")
	if code != cli.ExitDone || !strings.Contains(out, "  peer 2, 12D3") || strings.Contains(out, "  peer 3, ") {
		t.Errorf("exit code %d: %s%s", code, out, errOut)
	}
	if strings.Count(out+errOut, "\n") > 21 || !strings.Contains(out, "ran beside their data") {
		t.Errorf("want the placement on one screen, with room for two bars and a prompt:\n%s%s", errOut, out)
	}
	for _, args := range []string{"--peers 0", "--peers 17", "--peers 2 --address unix:///tmp/x"} {
		code, _, errOut := try(t, append([]string{"demo"}, strings.Fields(args)...)...)
		if code != cli.ExitUsage || !strings.Contains(errOut, "--peers") {
			t.Errorf("%s: exit code %d: %s", args, code, errOut)
		}
	}
}

// TestCommandsOnARealPeer looks at what the demo left on a peer that goes on.
func TestCommandsOnARealPeer(t *testing.T) {
	p := servingPeer(t)
	r := demoJSON(t, goSource(t, 3))
	if r.Peer != p.ID() {
		t.Errorf("the demo ran on %s, not on the peer %s that serves", r.Peer, p.ID())
	}
	list := func(args ...string) (rows []map[string]any) {
		t.Helper()
		code, out, errOut := try(t, append(append([]string{"list"}, args...), "--format", "json")...)
		var l struct{ Rows []map[string]any }
		if err := json.Unmarshal([]byte(out), &l); code != 0 || err != nil {
			t.Fatalf("raygo list %v: exit code %d, %v: %s", args, code, err, errOut)
		}
		return l.Rows
	}
	tasks := list("tasks", "--filter", "job_id="+r.Job)
	if len(tasks) != r.Tasks {
		t.Fatalf("%d tasks are listed, %d were run", len(tasks), r.Tasks)
	}
	for _, row := range tasks {
		if row["state"] != "FINISHED" {
			t.Errorf("a task of a job that is done is %v", row["state"])
		}
	}
	jobs := list("jobs")
	for ; len(jobs) == 1 && jobs[0]["state"] == "RUNNING" && t.Context().Err() == nil; jobs = list("jobs") {
		pause(t.Context()) // the peer notices the end of the session
	}
	if len(jobs) != 1 || jobs[0]["job_id"] != r.Job || jobs[0]["state"] != "FINISHED" {
		t.Errorf("jobs are %v", jobs)
	}
	if nodes := list("nodes"); len(nodes) != 1 || nodes[0]["peer_id"] != p.ID() {
		t.Errorf("nodes are %v", nodes)
	}
	if objects := list("objects"); len(objects) != 0 {
		t.Errorf("a job that is over has objects: %v", objects)
	}
	list("workers")
	id := tasks[0]["task_id"].(string)
	for _, c := range []struct{ args, want string }{
		{"status", "Usage:"}, {"status", "/2 CPU"}, {"summary tasks", "total_tasks: "}, {"summary tasks", "FINISHED: "},
		{"summary objects", "total_objects"}, {"get task " + id, id}, {"get job " + r.Job, "raygo demo"},
		{"get node " + p.ID()[:10], p.ID()}, {"explain " + id, id}, {"memory", "Object store:"},
		{"timeline", `"traceEvents":[`}, {"logs " + r.Job, ""},
		{"metrics", "raygo_resource_free"}, {"metrics --access", "credentials_file"}, {"ready", "ready"},
		{"cancel " + id, "already done"}, {"status --format yaml", "resources_total:"},
	} {
		code, out, errOut := try(t, strings.Fields(c.args)...)
		if code != cli.ExitDone || !strings.Contains(out, c.want) {
			t.Errorf("raygo %s: exit code %d, %q is missing:\n%s%s", c.args, code, c.want, out, errOut)
		}
	}
	for _, args := range []string{
		"get task " + strings.Repeat("0", 40), "get object " + strings.Repeat("0", 48),
		"get job " + strings.Repeat("0", 16), "explain ff",
	} {
		if code, out, errOut := try(t, strings.Fields(args)...); code != cli.ExitFailed {
			t.Errorf("raygo %s: exit code %d, want 1:\n%s%s", args, code, out, errOut)
		}
	}
}
