//go:build slow

package compat

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// actors runs the Go program with actors that was built against the release.
func (m *machine) actors(args ...string) string {
	m.t.Helper()
	return m.invoke(append([]string{release.command("actors")}, args...)...).run(m.t)
}

// submit submits programs that end once the cluster has so many peers, and waits until they run. The Go
// program is the release's. The command and the Python package are of the machine's version.
func (m *machine) submit(peers int) (jobs []string) {
	m.t.Helper()
	programs := [][]string{{"./actors", "await"}}
	if *python != "" {
		programs = append(programs, []string{"script.py"})
	}
	command := []string{m.of.command("raygo"), "submit", "--restarts", "5"}
	for _, program := range programs {
		submit := m.invoke(slices.Concat(command, program, []string{fmt.Sprint(peers)})...)
		submit.dir, submit.env = filepath.Join(release.tree, "internal/programs"), append(submit.env, m.of.pythonPath())
		job := strings.TrimSpace(submit.run(m.t))
		m.awaitOutput(job, "begun")
		jobs = append(jobs, job)
	}
	return jobs
}

// finish sees that the jobs of submit end well.
func (m *machine) finish(jobs []string) {
	m.t.Helper()
	for _, job := range jobs {
		m.awaitOutput(job, "ended with 49")
		m.raygo("wait", job)
	}
}

func (m *machine) awaitOutput(job, text string) {
	m.t.Helper()
	eventually(m.t, fmt.Sprintf("job %s prints %q", job, text), func() bool {
		out, _ := m.invoke(m.of.command("raygo"), "logs", job).output() // it fails while the job changes hands
		return strings.Contains(out, text)
	})
}

func TestReleasedProgramsAreSubmitted(t *testing.T) {
	needsRelease(t, withActors)
	for name, command := range map[string]version{"old command": release, "new command": checkout} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t, checkout)
			m.start()
			m.of = command
			m.finish(m.submit(1))
		})
	}
}

// The release's peers are killed while they work, and the checkout starts in their directories.
func TestStoredActorsGroupsScriptsAndTokensGoOn(t *testing.T) {
	needsRelease(t, withActors)
	first, second := newMachine(t, release), newMachine(t, release)
	first.raygo("cluster", "create", first.path("key"))
	first.start("--cluster-key", first.path("key"))
	token := strings.TrimSpace(first.raygo("cluster", "token"))
	second.start("--join", token)
	meet(t, first, second)
	ofFirst := first.actors("make", "one") + first.actors("reserve", "one")
	ofSecond := second.actors("make", "two") + second.actors("reserve", "two")
	jobs := first.submit(3)
	first.kill()
	second.kill()

	first.of, second.of = checkout, checkout
	first.start("--cluster-key", first.path("key"))
	second.start()
	meet(t, first, second)
	equal(t, "the first machine's names", first.actors("use", "one"), ofFirst)
	equal(t, "the second machine's names", second.actors("use", "two"), ofSecond)

	third := newMachine(t, checkout)
	third.start("--join", token)
	meet(t, first, second, third)
	first.finish(jobs)
}

// At each stage, every peer finds the actor and the group from before, and agrees on the actor of a new name.
func TestNamesHoldThroughARollingUpgrade(t *testing.T) {
	needsNeighbour(t)
	all, key := releasedCluster(t)
	kept := all[0].actors("make", "kept") + all[1].actors("reserve", "kept")
	given := map[string]string{}
	for stage, upgraded := range all {
		upgraded.stop()
		upgraded.of = checkout
		upgraded.start("--cluster-key", key)
		meet(t, all...)
		name := fmt.Sprint("stage", stage)
		given[name] = all[2*stage%len(all)].actors("make", name) // at a new peer, an old one, and a new one
		for i, m := range all {
			where := fmt.Sprintf("after %d upgrades, at peer %d, ", stage+1, i)
			equal(t, where+"the names from before", m.actors("use", "kept"), kept)
			for name, actor := range given {
				equal(t, where+name, m.actors("make", name), actor)
			}
		}
	}
}

// The machine is a process on loopback, and a file stands for its bill.
func TestAClusterOfTheReleasedUpIsTakenOverAndEnded(t *testing.T) {
	needsRelease(t, withActors)
	m := newMachine(t, release)
	bill := m.path("$RAYGO_MACHINE.bill") // It has the process group that stands for the machine.
	up := []string{
		"up", "--min=1", "--listen=127.0.0.1:0", "--peer-flag=--listen=127.0.0.1:0", "--peer-flag=--num-cpus=1",
		"--peer-flag=--http=off", `--add=setsid sh "$RAYGO_SCRIPT" & echo $! >` + bill,
		"--remove=test -e " + bill + " && kill -KILL -$(cat " + bill + "); rm -f " + bill,
	}
	bills := func() string {
		found, _ := filepath.Glob(m.path("*.bill"))
		return strings.Join(found, " ")
	}
	t.Cleanup(func() { m.invoke(m.of.command("raygo"), "down").output() })
	m.raygo(up...)
	rented := bills()
	m.killScaler()

	m.of = checkout
	if shown := m.raygo("up"); !strings.Contains(shown, strings.TrimSuffix(filepath.Base(rented), ".bill")) {
		t.Errorf("raygo up does not show the machine of %q:\n%s", rented, shown)
	}
	if isAtLeast(oldestAdmitted) { // the machine of an earlier release can only be ended
		m.raygo(up...)
		equal(t, "the program printed", m.driver("calls"), callsOutput)
		equal(t, "the bills under the new scaler", bills(), rented)
	}
	m.raygo("down")
	equal(t, "the bills after raygo down", bills(), "")
}

func (m *machine) killScaler() {
	m.t.Helper()
	var state struct {
		PID int `json:"scaler_pid"`
	}
	paths, _ := filepath.Glob(m.path("raygo/up/*/state.json"))
	text, err := os.ReadFile(strings.Join(paths, ""))
	if err != nil || json.Unmarshal(text, &state) != nil || state.PID <= 0 {
		m.t.Fatalf("the state of raygo up names no scaler: %v\n%s", err, text)
	}
	syscall.Kill(state.PID, syscall.SIGKILL)
	eventually(m.t, "the scaler is dead", func() bool {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/fd/*", state.PID))
		return len(files) == 0
	})
}

func TestAPeerOfAnEarlierReleaseIsAdmittedOrToldToUpgrade(t *testing.T) {
	if !*earlier {
		t.Skip("peers of the neighbouring release are welcome")
	}
	recent, old := newMachine(t, checkout), newMachine(t, release)
	recent.raygo("cluster", "create", recent.path("key"))
	recent.start("--cluster-key", recent.path("key"))
	old.start("--cluster-key", recent.path("key"), "--bootstrap", recent.ready.Addrs[0])
	if isAtLeast(oldestAdmitted) {
		meet(t, recent, old)
		for _, m := range []*machine{recent, old} {
			out := m.driver("everywhere", recent.ready.ID, old.ready.ID)
			equal(t, "the program printed", out, strings.Repeat("16 <nil>\n2097152 <nil>\n", 2))
		}
		return
	}
	eventually(t, "raygo status says so", func() bool { return strings.Contains(recent.raygo("status"), "too old") })
	meet(t, recent)
}

// A program that was built with sdk/p2p has such a client inside.
func TestAClientOfTheReleaseUsesANewPeer(t *testing.T) {
	needsRelease(t, oldestClient)
	recent, old := newMachine(t, checkout), newMachine(t, release)
	recent.raygo("cluster", "create", recent.path("key"))
	recent.start("--cluster-key", recent.path("key"))
	old.start("--cluster-key", recent.path("key"), "--bridge", recent.ready.Addrs[0])
	equal(t, "the program printed", old.driver("calls"), callsOutput)
	old.countRun(1)
	old.fetchFiles(recent.writeFiles())
}
