//go:build slow

package compat

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// history is what a peer says of a past job's tasks.
func history(m *machine, job string) string {
	m.t.Helper()
	var tasks struct {
		Rows []struct {
			ID       string `json:"task_id"`
			Function string `json:"func_name"`
			State    string `json:"state"`
		}
	}
	m.json(&tasks, "list", "tasks", "--filter", "job_id="+job)
	var rows []string
	for _, task := range tasks.Rows {
		rows = append(rows, task.ID+" "+task.Function+" "+task.State)
	}
	slices.Sort(rows)
	return strings.Join(rows, "\n")
}

// The release sets up a cluster, works in it and stops. The checkout starts in its directories.
func TestStoredDataOpensWhole(t *testing.T) {
	first, second := newMachine(t, release), newMachine(t, release)
	first.raygo("cluster", "create", first.path("key"))
	config := first.path("peer.yaml")
	settings := "cluster-key: " + first.path("key") + "\nresources: {licence: 3}\n"
	if err := os.WriteFile(config, []byte(settings), 0o600); err != nil {
		t.Fatal(err)
	}
	recording := first.path("recording.txt")
	first.start("--config", config, "--record", recording)
	second.start("--join", strings.TrimSpace(first.raygo("cluster", "invite")))
	meet(t, first, second)
	unusedInvite := strings.TrimSpace(first.raygo("cluster", "invite"))

	first.driver("calls")
	var jobs struct {
		Rows []struct {
			ID string `json:"job_id"`
		}
	}
	first.json(&jobs, "list", "jobs")
	pastJob := jobs.Rows[0].ID
	detached := strings.Fields(first.driver("leave"))
	first.stop()
	second.stop()

	// The history is asked of a restarted peer in both versions, so that it comes from the disk.
	first.start("--config", config)
	second.start()
	meet(t, first, second)
	remembered := history(first, pastJob)
	if !strings.Contains(remembered, "main.nested FINISHED") {
		t.Fatalf("the release's own history lacks a task:\n%s", remembered)
	}
	ids := first.ready.ID + " " + second.ready.ID
	first.stop()
	second.stop()

	first.of, second.of = checkout, checkout
	first.start("--config", config)
	second.start() // its membership and the first peer's address come from its files
	equal(t, "the peers' IDs", first.ready.ID+" "+second.ready.ID, ids)
	meet(t, first, second)
	if status := first.raygo("status"); !strings.Contains(status, "licence") {
		t.Errorf("the config file's resource is missing:\n%s", status)
	}
	equal(t, "the history", history(first, pastJob), remembered)
	attached := first.driver(append([]string{"attach"}, detached...)...)
	equal(t, "the detached job gave", attached, "49 <nil>\nkept <nil>\n64 <nil>\n")

	third := newMachine(t, checkout)
	third.start("--join", unusedInvite)
	meet(t, first, second, third)

	// Every line must be read. The decisions are the checkout's own, and may differ from the release's.
	if replayed := first.raygo("debug", "replay", recording); !strings.Contains(replayed, "submit") {
		t.Errorf("the recording replays without its calls:\n%s", replayed)
	}
	for _, m := range []*machine{first, second} {
		if damaged, _ := filepath.Glob(m.path("data/*/*.damaged")); len(damaged) > 0 {
			t.Errorf("taken for damaged: %v", damaged)
		}
	}
}
