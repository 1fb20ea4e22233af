//go:build slow

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// releasedCluster starts three peers of the release, and returns them with the cluster's key.
func releasedCluster(t *testing.T) (all []*machine, key string) {
	t.Helper()
	all = []*machine{newMachine(t, release), newMachine(t, release), newMachine(t, release)}
	key = all[0].path("key")
	all[0].raygo("cluster", "create", key)
	all[0].start("--cluster-key", key)
	for _, m := range all[1:] {
		m.start("--cluster-key", key, "--bootstrap", all[0].ready.Addrs[0])
	}
	meet(t, all...)
	return all, key
}

// countRun runs the programs that count their runs in checkpoints and keys, and checks the count.
func (m *machine) countRun(want int) {
	m.t.Helper()
	pages := m.invoke(release.command("ledger")).run(m.t)
	equal(m.t, "the pages of the Go actors", pages, fmt.Sprintln([]int{want, want, want}))
	if *python == "" {
		return
	}
	keys := "[]"
	if want > 1 {
		keys = fmt.Sprintf("['run %d']", want-1)
	}
	visits := m.invoke(*python, "testdata/visits.py")
	visits.env = append(visits.env, m.of.pythonPath())
	equal(m.t, "the Python actor's count, and the keys", visits.run(m.t), fmt.Sprintln(want, keys))
}

// writeFiles runs a job that leaves two files, and returns its ID.
func (m *machine) writeFiles() string {
	m.t.Helper()
	const line = "mkdir out && echo weights >out/model && echo done >report"
	submit := m.invoke(m.of.command("raygo"), "submit", "--", "sh", "-c", line)
	submit.dir = m.t.TempDir()
	job := strings.TrimSpace(submit.run(m.t))
	m.raygo("wait", job)
	return job
}

// fetchFiles checks the files of a job of writeFiles.
func (m *machine) fetchFiles(job string) {
	m.t.Helper()
	into := m.t.TempDir()
	m.raygo("fetch", job, "-o", into)
	for name, want := range map[string]string{"out/model": "weights\n", "report": "done\n"} {
		got, err := os.ReadFile(filepath.Join(into, name))
		if err != nil {
			m.t.Error(err)
		}
		equal(m.t, name, string(got), want)
	}
}

func TestStoredKeysCheckpointsAndFilesOpen(t *testing.T) {
	needsRelease(t, withCheckpoints)
	all, key := releasedCluster(t)
	all[0].countRun(1)
	all[1].countRun(2)
	job := all[0].writeFiles()
	for _, m := range all {
		m.kill()
	}

	for _, m := range all {
		m.of = checkout
		m.start("--cluster-key", key)
	}
	meet(t, all...)
	all[2].countRun(3)
	all[0].countRun(4)
	all[2].fetchFiles(job)
}

// A folder whose record cannot be read is described anew, so its files alone would prove too little.
func TestKeptFoldersOpenWithTheirRecords(t *testing.T) {
	needsRelease(t, withFolders)
	m := newMachine(t, release)
	m.start("--keep-files", "100h")
	job := m.writeFiles()
	m.stop()
	var folders [2]string
	for i, v := range []version{release, checkout} {
		m.of = v
		m.start()
		var listed struct {
			Rows []struct {
				ID           string `json:"folder_id"`
				Name         string `json:"job_name"`
				Files, Bytes int
				Expires      string
			}
		}
		m.json(&listed, "files", job)
		if len(listed.Rows) != 1 {
			t.Fatalf("want one folder:\n%s", m.raygo("files", job, "--format", "json"))
		}
		folders[i] = fmt.Sprintf("%+v", listed.Rows[0])
		m.fetchFiles(job)
		m.stop()
	}
	equal(t, "the folder's record", folders[1], folders[0])
}

// At each stage, old and new peers go on with the same counts, and bring the files of all jobs so far.
func TestKeysCheckpointsAndFilesHoldThroughARollingUpgrade(t *testing.T) {
	needsNeighbour(t)
	all, key := releasedCluster(t)
	runs := 1
	all[0].countRun(runs)
	jobs := []string{all[0].writeFiles()}
	for _, upgraded := range all {
		upgraded.stop()
		upgraded.of = checkout
		upgraded.start("--cluster-key", key)
		meet(t, all...)
		for _, m := range []*machine{all[0], all[2]} {
			runs++
			m.countRun(runs)
			jobs = append(jobs, m.writeFiles())
			for _, job := range jobs {
				m.fetchFiles(job)
			}
		}
	}
}

func TestTheReleasedCommandFetchesFiles(t *testing.T) {
	needsRelease(t, withCheckpoints)
	m := newMachine(t, checkout)
	m.start()
	m.of = release
	m.fetchFiles(m.writeFiles())
}
