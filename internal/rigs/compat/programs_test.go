//go:build slow

package compat

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const callsOutput = "16 <nil>\ntrue\n2097152 <nil>\n0 <nil>\n1 <nil>\ntrue\n"

func TestAReleasedGoProgramRuns(t *testing.T) {
	m := newMachine(t, checkout)
	m.start()
	equal(t, "the program printed", m.driver("calls"), callsOutput)
}

// runPython runs testdata/program.py with a version's package, and its tasks at each of the peers.
func runPython(t *testing.T, m *machine, v version, peers ...string) {
	t.Helper()
	program := m.invoke(append([]string{*python, "testdata/program.py"}, peers...)...)
	program.env = append(program.env, v.pythonPath())
	equal(t, "the Python program printed", program.run(t), strings.Repeat("right\n", len(peers)))
}

func TestTheReleasedPythonPackageRuns(t *testing.T) {
	needsPython(t)
	m := newMachine(t, checkout)
	m.start()
	runPython(t, m, release, m.ready.ID)
}

func TestTheReleasedCommandAsksAPeer(t *testing.T) {
	m := newMachine(t, checkout)
	m.start()
	m.of = release
	equal(t, "raygo exec printed", m.raygo("exec", "--", "echo", "{}", ":::", "a", "b"), "a\nb\n")
	if status := m.raygo("status"); !strings.Contains(status, m.ready.ID[:12]) {
		t.Errorf("raygo status does not name the peer:\n%s", status)
	}
}

func TestPeersOfBothVersionsFormOneCluster(t *testing.T) {
	needsNeighbour(t)
	for name, pair := range map[string][2]version{"new joins": {release, checkout}, "old joins": {checkout, release}} {
		t.Run(name, func(t *testing.T) {
			first, second := newMachine(t, pair[0]), newMachine(t, pair[1])
			first.raygo("cluster", "create", first.path("key"))
			first.start("--cluster-key", first.path("key"))
			second.start("--join", strings.TrimSpace(first.raygo("cluster", "invite", "--user", "ann")))
			meet(t, first, second)
			for _, m := range []*machine{first, second} {
				out := m.driver("everywhere", first.ready.ID, second.ready.ID)
				equal(t, "the program printed", out, strings.Repeat("16 <nil>\n2097152 <nil>\n", 2))
				out = m.actors("everywhere", first.ready.ID, second.ready.ID)
				equal(t, "the program with actors printed", out, "[1 2] <nil>\n[1 2] <nil>\n9 <nil>\n9 <nil>\n")
				m.finish(m.submit(1))
				if *python != "" {
					runPython(t, m, m.of, first.ready.ID, second.ready.ID)
				}
			}
		})
	}
}

// The new peers are more than a full mesh, so some of their links rest. The old peer is connected to them all.
func TestAnOldPeerWorksInAClusterWhoseLinksRest(t *testing.T) {
	needsNeighbour(t)
	first, old := newMachine(t, checkout), newMachine(t, release)
	key := first.path("key")
	first.raygo("cluster", "create", key)
	first.start("--cluster-key", key, "--full-mesh", "2")
	old.start("--cluster-key", key, "--bootstrap", first.ready.Addrs[0])
	all := []*machine{first, old}
	for range 4 {
		m := newMachine(t, checkout)
		m.start("--cluster-key", key, "--full-mesh", "2", "--bootstrap", old.ready.Addrs[0])
		all = append(all, m)
	}
	meet(t, all...)
	ids := []string{"everywhere"}
	for _, m := range all {
		ids = append(ids, m.ready.ID)
	}
	for _, m := range []*machine{old, all[5]} {
		equal(t, "the program printed", m.driver(ids...), strings.Repeat("16 <nil>\n2097152 <nil>\n", len(all)))
	}
	all[5].kill()
	meet(t, all[:5]...)
}

// fields lists the paths of a JSON value's keys, each with the type of its value.
func fields(path string, value any) []string {
	var all []string
	switch value := value.(type) {
	case nil:
	case map[string]any:
		for key, inner := range value {
			all = append(all, fields(path+"."+key, inner)...)
		}
	case []any:
		for _, inner := range value {
			all = append(all, fields(path+"[]", inner)...)
		}
	default:
		all = append(all, fmt.Sprintf("%s %T", path, value))
	}
	return all
}

var metricType = regexp.MustCompile(`(?m)^# TYPE raygo_\w+ \w+$`)

var routes = []string{
	"metrics", "healthz", "debug/pprof/heap", "", "page/app.js", "api/self", "api/status", "api/nodes", "api/workers",
	"api/jobs", "api/tasks", "api/objects", "api/functions", "api/stream", "api/series", "api/memory", "api/holds",
	"api/timeline",
}

// output is what scripts and dashboards read from a peer that has a detached job.
func output(t *testing.T, v version) (keys, metrics, served []string) {
	t.Helper()
	m := newMachine(t, v)
	m.start()
	job := strings.Fields(m.driver("leave"))[0]
	commands := []string{
		"status", "memory", "list jobs --detail", "list tasks --detail", "list nodes --detail",
		"list workers --detail", "list objects --detail", "summary tasks", "summary objects", "metrics --access",
	}
	if isAtLeast(withActors) {
		m.actors("make", "one")
		m.actors("reserve", "one")
		commands = append(commands, "list actors --detail", "list placement-groups --detail")
	}
	for _, command := range commands {
		var value any
		m.json(&value, strings.Fields(command)...)
		keys = append(keys, fields(command+" ", value)...)
	}
	var detail any
	m.json(&detail, "get", "job", job)
	keys = append(keys, fields("get job ", detail)...)
	if isAtLeast(withFolders) {
		written := m.writeFiles()
		var ofFolders []string
		// A folder gets its expiry when it is closed, which may be after its job has ended.
		eventually(t, "the folder has an expiry", func() bool {
			var folders any
			m.json(&folders, "files", written)
			ofFolders = fields("files ", folders)
			return slices.Contains(ofFolders, "files .rows[].expires string")
		})
		keys = append(keys, ofFolders...)
	}
	slices.Sort(keys)

	var access struct{ Addr, Token string }
	m.json(&access, "metrics", "--access")
	for _, route := range routes {
		request, _ := http.NewRequest(http.MethodGet, "http://"+access.Addr+"/"+route, nil)
		request.Header.Set("Authorization", "Bearer "+access.Token)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
		served = append(served, fmt.Sprintf("/%s %d", route, response.StatusCode))
	}
	return slices.Compact(keys), metricType.FindAllString(m.raygo("metrics"), -1), served
}

func TestOutputForScriptsStays(t *testing.T) {
	oldKeys, oldMetrics, oldRoutes := output(t, release)
	keys, metrics, routes := output(t, checkout)
	kept(t, "JSON field", oldKeys, keys)
	kept(t, "metric", oldMetrics, metrics)
	kept(t, "route", oldRoutes, routes)
}
