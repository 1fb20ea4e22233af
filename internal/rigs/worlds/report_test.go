package worlds_test

import (
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/rigs/world"
)

var report = flag.Bool("report", false, "measure placement at full size, for the table in README.md")

// loads are what is measured: at full size, or at one that fits into a test run.
func loads(full bool) (names []string, ls []world.Load) {
	add := func(name string, l world.Load) {
		if l.Peers > mesh.DefaultFullMesh {
			l.Neighbours = 16
		}
		names, ls = append(names, name), append(ls, l)
	}
	peers, tasks, owners := 60, 6_000, 4
	if full {
		peers, tasks, owners = 1000, 100_000, 8
	}
	l := world.Load{
		Seed: 1, Peers: peers, CPUs: 4, Owners: owners, Tasks: tasks, Shortest: 100 * time.Millisecond,
		Longest: time.Second, Share: 0.8, Burst: 40, Latency: 500 * time.Microsecond,
	}
	add("bursts of 40, 80 % load", l)
	l.Burst = 0
	add("all tasks at once", l)
	l.Burst, l.Share, l.Longest = 40, 0.8, 100*time.Millisecond
	add("bursts of equal tasks", l)
	l.Start = ms
	add("the same, workers start in 1 ms", l)
	l.Start = 0
	l.Burst, l.Peers, l.Owners, l.Tasks, l.Share = 200, peers/10, 1, tasks/4, 0.95
	add("one owner, 95 % load", l)
	l.Shortest, l.Longest, l.Tasks = 5*time.Millisecond, 5*time.Millisecond, tasks
	add("the same, short tasks", l)
	return names, ls
}

// makespanAim is by how many per cent a makespan may exceed the omniscient one in a large cluster.
const makespanAim = 3.0

func percentOver(m *world.Measured) float64 { return 100 * (float64(m.Makespan)/float64(m.Best) - 1) }

// tableHead begins the table of README.md that the report replaces.
const tableHead = `| load | peers | tasks | makespan | wait p50 | wait p99 | messages a task |
|---|---|---|---|---|---|---|
`

func writeTable(t *testing.T, rows string) {
	path := "README.md"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	before, rest, _ := strings.Cut(string(page), tableHead)
	_, after, _ := strings.Cut(rest, "\n\n")
	if err := os.WriteFile(path, []byte(before+tableHead+rows+"\n"+after), 0o644); err != nil {
		t.Fatal(err)
	}
}

func row(name string, l *world.Load, m *world.Measured) string {
	tasks := l.Longest.String()
	if l.Shortest < l.Longest {
		tasks = l.Shortest.String() + " to " + tasks
	}
	wait := func(share float64) string {
		return fmt.Sprintf("%d ms (%d)",
			world.Percentile(m.Waits, share).Milliseconds(), world.Percentile(m.BestWaits, share).Milliseconds())
	}
	return fmt.Sprintf("| %s | %d | %d of %s | %+.1f %% | %s | %s | %.1f |\n", name, l.Peers, m.Tasks, tasks,
		percentOver(m), wait(0.5), wait(0.99), messages(m, nil))
}

// Messages that settle where tasks go, and those that take them there and bring
// their results back. The rest is of jobs, classes and processes.
var (
	aboutPlace = []string{"Call", "Bid", "Free", "RecallTasks", "StopTask"}
	carrying   = []string{"Assign", "Done"}
)

// messages is how many of the kinds named were sent for each task, of all if
// none are.
func messages(m *world.Measured, kinds []string) float64 {
	n := 0
	for name, k := range m.Messages {
		if kinds == nil || slices.Contains(kinds, name) {
			n += k
		}
	}
	return float64(n) / float64(m.Tasks)
}

func section(name string, l *world.Load, m *world.Measured) string {
	var b strings.Builder
	total := 0
	for _, n := range m.Bytes {
		total += n
	}
	fmt.Fprintf(&b, "\n## %s\n\n%d peers of %d CPUs, %d owner(s), %d tasks of %s to %s.\n\n",
		strings.ToUpper(name[:1])+name[1:], l.Peers, l.CPUs, l.Owners, m.Tasks, l.Shortest, l.Longest)
	fmt.Fprintf(&b, "| | raygo | omniscient |\n|---|---|---|\n")
	fmt.Fprintf(&b, "| makespan | %.2f s (+%.1f %%) | %.2f s |\n",
		m.Makespan.Seconds(), percentOver(m), m.Best.Seconds())
	for _, p := range []float64{0.5, 0.9, 0.99} {
		fmt.Fprintf(&b, "| wait, p%.0f | %.1f ms | %.1f ms |\n",
			100*p, world.Percentile(m.Waits, p).Seconds()*1e3, world.Percentile(m.BestWaits, p).Seconds()*1e3)
	}
	fmt.Fprintf(&b, "\nMessages per task: %.2f for placement, %.2f for tasks and results, %.2f in all; %d bytes.\n",
		messages(m, aboutPlace), messages(m, carrying), messages(m, nil), total/m.Tasks)
	fmt.Fprintf(&b, "A scheduler step takes %.1f µs, simulation included; %.1f steps per task.\n\n",
		m.Took.Seconds()*1e6/float64(m.Steps), float64(m.Steps)/float64(m.Tasks))
	fmt.Fprintf(&b, "| message | per task | bytes per task |\n|---|---|---|\n")
	for _, k := range slices.SortedFunc(maps.Keys(m.Messages), func(a, b string) int {
		return m.Bytes[b] - m.Bytes[a]
	}) {
		fmt.Fprintf(&b, "| %s | %.3f | %.1f |\n",
			k, float64(m.Messages[k])/float64(m.Tasks), float64(m.Bytes[k])/float64(m.Tasks))
	}
	return b.String()
}
