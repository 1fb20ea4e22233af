//go:build slow

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
)

// A cluster is the checkout's peers in a release's directories.
type cluster struct {
	release
	first, second *machine
}

func TestAStoredClusterGoesOn(t *testing.T) {
	checks := []struct {
		name, since string
		check       func(cluster, *testing.T)
	}{
		{"settings", withKeys, cluster.checkSettings},
		{"history", withJobs, cluster.checkHistory},
		{"detached job", withJobs, cluster.checkDetachedJob},
		{"actors and groups", withActors, cluster.checkActorsAndGroups},
		{"submitted programs", withActors, cluster.checkSubmittedPrograms},
		{"checkpoints and keys", withCheckpoints, cluster.checkCheckpointsAndKeys},
		{"files", withCheckpoints, cluster.checkFiles},
		{"folders", withFolders, cluster.checkFolders},
		{"upgraded actors", withUpgrades, cluster.checkUpgradedActors},
		{"cache", withUpgrades, cluster.checkCache},
		{"nothing is damaged", withKeys, cluster.checkNothingIsDamaged},
	}
	eachRelease(t, withKeys, func(t *testing.T, r release) {
		c := cluster{release: r}
		c.first, c.second = startCluster(t, r)
		for _, row := range checks {
			if r.since(row.since) {
				t.Run(row.name, func(t *testing.T) { row.check(c, t) })
			}
		}
	})
}

func (c cluster) checkSettings(t *testing.T) {
	equal(t, "the first peer's ID", c.first.ready.ID, c.peerID(t, "first"))
	equal(t, "the second peer's ID", c.second.ready.ID, c.peerID(t, "second"))
	if status := c.first.raygo(t, "status"); !strings.Contains(status, "licence") {
		t.Errorf("the config file's resource is missing:\n%s", status)
	}
	if addr := c.first.ready.Addrs[0]; c.since(withActors) && !strings.HasPrefix(addr, "/ip4/127.0.0.2/") {
		t.Errorf("the peer listens at %s, and not where listen.json says", addr)
	}
}

type taskList struct {
	Rows []struct {
		Job      string `json:"job_id"`
		ID       string `json:"task_id"`
		Function string `json:"func_name"`
		State    string `json:"state"`
	}
}

func (l taskList) String() string {
	var rows []string
	for _, row := range l.Rows {
		rows = append(rows, fmt.Sprint(row))
	}
	slices.Sort(rows)
	return strings.Join(rows, "\n")
}

func (c cluster) checkHistory(t *testing.T) {
	want := decode[taskList](t, c.fact(t, "history.json"))
	if len(want.Rows) != 2 {
		t.Fatalf("the release's own history should have two tasks:\n%s", want)
	}
	listed := c.first.raygo(t, "list", "tasks", "--filter", "job_id="+want.Rows[0].Job, "--format", "json")
	equal(t, "the history", decode[taskList](t, listed).String(), want.String())
}

func (c cluster) checkDetachedJob(t *testing.T) {
	args, want := strings.Fields("attach "+c.fact(t, "detached")), "49 <nil>\nkept <nil>\n64 <nil>"
	if c.since(withActors) {
		want += "\n262144 <nil>"
	} else { // 0.1.0 did not save a large put
		args = args[:len(args)-1]
	}
	equal(t, "the job gave", c.first.goProgram(t, args...), want)
}

func (c cluster) checkActorsAndGroups(t *testing.T) {
	equal(t, "the first machine's names", c.first.goProgram(t, "use", "first"), c.fact(t, "names-of-first"))
	equal(t, "the second machine's names", c.second.goProgram(t, "use", "second"), c.fact(t, "names-of-second"))
	equal(t, "the Python actor gave", c.first.pythonProgram(t, "use"), "[1, 1048576]")
}

// There is one in each language. Both were waiting for a task when their peer was killed.
func (c cluster) checkSubmittedPrograms(t *testing.T) {
	for job := range strings.FieldsSeq(c.fact(t, "submitted")) {
		c.first.raygo(t, "wait", job)
		eventually(t, "job "+job+" has printed its result", func() bool {
			out, _ := c.first.output(peertest.Program(t, "cmd/raygo"), "logs", job) // It fails while the job closes.
			return strings.Contains(out, "ended with 49")
		})
	}
}

// The release has run each program twice.
func (c cluster) checkCheckpointsAndKeys(t *testing.T) {
	equal(t, "the pages of the Go actors", c.first.goProgram(t, "count"), "[3 3 3]")
	equal(t, "the Python actor's count, and the keys", c.second.pythonProgram(t, "count"), "3 ['run 2']")
}

func (c cluster) checkFiles(t *testing.T) {
	into := t.TempDir()
	c.first.raygo(t, "fetch", c.fact(t, "writer"), "-o", into)
	for name, want := range map[string]string{"out/model": "weights\n", "report": "done\n"} {
		got, err := os.ReadFile(filepath.Join(into, name))
		if err != nil {
			t.Error(err)
		}
		equal(t, name, string(got), want)
	}
}

// A folder whose record cannot be read is described anew, so its files alone would prove too little.
func (c cluster) checkFolders(t *testing.T) {
	type folders struct {
		Rows []struct {
			ID           string `json:"folder_id"`
			Name         string `json:"job_name"`
			Files, Bytes int
			Expires      string
		}
	}
	got := decode[folders](t, c.first.raygo(t, "files", c.fact(t, "writer"), "--format", "json"))
	equal(t, "the folders", fmt.Sprint(got), fmt.Sprint(decode[folders](t, c.fact(t, "folders.json"))))
}

// Each actor has sold once at the price 1, and once after its upgrade at the price 2.
func (c cluster) checkUpgradedActors(t *testing.T) {
	equal(t, "the Go actor's sales", c.first.goProgram(t, "sell"), "122")
	equal(t, "the Python actor's sales", c.first.pythonProgram(t, "sell"), "122")
}

// Cached results may be computed again, but they stay listed until they are evicted.
func (c cluster) checkCache(t *testing.T) {
	if listed := c.first.raygo(t, "cache"); !strings.Contains(listed, "main.blank") {
		t.Errorf("raygo cache does not list the function:\n%s", listed)
	}
}

func (c cluster) checkNothingIsDamaged(t *testing.T) {
	filepath.WalkDir(c.dir, func(path string, _ os.DirEntry, _ error) error {
		if strings.Contains(filepath.Base(path), ".damaged") {
			t.Errorf("a peer has set %s aside", path)
		}
		return nil
	})
}
