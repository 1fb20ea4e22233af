//go:build slow

package peertest_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/mesh"
	"github.com/raygo/raygo/internal/rigs/peertest"
)

var (
	scaleSizes = flag.String("scale", "", "measure idle clusters of these rising sizes, such as 10,50,150")
	scaleSpan  = flag.Duration("scale-span", 20*time.Second, "how long each size of -scale is watched")
	scaleMesh  = flag.Int("scale-full-mesh", mesh.DefaultFullMesh, "the --full-mesh of the peers of -scale")
	scaleProf  = flag.String("scale-profiles", "", "write a CPU profile of each idle peer of -scale into this `folder`")
	scaleJob   = flag.Bool("scale-job", true, "end -scale with a job at all peers, of which a tenth is killed")
)

// measured is how many peers are measured at each size. They are those that join last.
const measured = 3

// TestScale measures what its cluster costs a peer, and prints the figures of docs/reference/scale.md. One cluster
// grows through all the sizes. Then it runs a job.
func TestScale(t *testing.T) {
	if *scaleSizes == "" {
		t.Skip("it is a measurement: say -scale 10,50,150")
	}
	raygo := peertest.Program(t, "cmd/raygo")
	args := []string{"--http", "127.0.0.1:0", "--full-mesh", strconv.Itoa(*scaleMesh)}
	c := peertest.Cluster(t, 1, peertest.Options{Args: args})
	peers := 1
	join := func() *peertest.Process {
		begin, p := time.Now(), c.Add()
		for peers++; links(t, p) < float64(peers-1); {
			if time.Since(begin) > 2*time.Minute {
				t.Fatalf("peer %d has no link to some others after %s", peers, time.Since(begin))
			}
			time.Sleep(10*time.Millisecond + time.Since(begin)/20)
		}
		return p
	}
	t.Log("| peers | PSS | of that, private | idle CPU | frames sent | bytes sent | " +
		"connections | handshakes | join | its CPU | load |")
	for size := range strings.SplitSeq(*scaleSizes, ",") {
		n, err := strconv.Atoi(size)
		if err != nil || n < peers+measured {
			t.Fatalf("-scale %s: give numbers of peers that rise by %d or more", *scaleSizes, measured)
		}
		for ; peers < n-measured-1; peers++ {
			c.Add()
		}
		if peers < n-measured {
			join()
		}
		var last []*peertest.Process
		var joins, joinCPUs []float64
		for range measured {
			begin, p := time.Now(), join()
			last = append(last, p)
			joins, joinCPUs = append(joins, time.Since(begin).Seconds()), append(joinCPUs, cpuSeconds(t, p))
		}
		time.Sleep(*scaleSpan / 2) // for what the joins have set off
		if n > *scaleMesh {
			time.Sleep(40 * time.Second) // for their links to rest
		}
		idle := watchIdle(t, last, n)
		t.Logf("%d peers: %s", n, askAll(t, c, last[0], raygo, n))
		load, _ := os.ReadFile("/proc/loadavg") // it only describes the run
		lastMinute, _, _ := strings.Cut(string(load), " ")
		t.Logf("| %d | %s | %.1f s | %.1f s | %s |", n, idle, middle(joins), middle(joinCPUs), lastMinute)
	}
	if *scaleProf != "" {
		profileAll(t, c, peers)
	}
	if !*scaleJob {
		return
	}
	for i := range workAndLoseATenth(t, c, peers) { // Goodbyes, one after the other, would take minutes.
		c.Peer(i).Kill()
	}
}

// askAll times the questions that go to every peer, and fails if one lacks a peer. raygo is the path of the command.
func askAll(t *testing.T, c *peertest.Processes, p *peertest.Process, raygo string, n int) string {
	var times []string
	timed := func(what string, ask func() (answered int)) {
		begin := time.Now()
		answered := ask()
		times = append(times, fmt.Sprintf("%s %.2f s", what, time.Since(begin).Seconds()))
		if answered != n {
			t.Errorf("%s: %d of %d peers have answered", what, answered, n)
		}
	}
	answeredIn := func(text []byte, err error) int {
		var status ipc.ClusterStatus
		if err == nil {
			err = json.Unmarshal(text, &status)
		}
		if err != nil {
			t.Fatal(err)
		}
		return status.Nodes.Peers.Answered
	}
	statusAt := func(address string) int {
		command := exec.CommandContext(t.Context(), raygo, "status", "--format=json", "--address", address)
		command.Env = append(os.Environ(), "XDG_RUNTIME_DIR="+c.Dir(), "XDG_DATA_HOME="+filepath.Join(c.Dir(), "data"))
		command.Stderr = t.Output()
		return answeredIn(command.Output())
	}
	timed("list of peers", func() int {
		var nodes ipc.Rows[ipc.NodeRow]
		p.Ask(&ipc.Query{Op: ipc.QueryNodes, Detail: true, Limit: 10_000}, &nodes)
		return nodes.Peers.Answered
	})
	timed("raygo status", func() int { return statusAt("unix://" + p.Ready.Socket) })
	timed("dashboard", func() int { // what an open page is sent first
		for _, path := range []string{"/api/functions", "/api/jobs"} {
			if _, err := p.Page(path)(); err != nil {
				t.Fatal(err)
			}
		}
		return answeredIn(p.Page("/api/status")())
	})
	timed("scaler", func() int { // what it asks in one step
		var status ipc.ClusterStatus
		p.Ask(&ipc.Query{Op: ipc.QueryStatus}, &status)
		p.Ask(&ipc.Query{Op: ipc.QueryJobs, Brief: true}, &ipc.Rows[ipc.JobRow]{})
		return status.Nodes.Peers.Answered
	})
	timed("raygo status from afar", func() int { return statusAt(p.Ready.Addrs[0]) })
	return strings.Join(times, ", ")
}

// profileAll profiles every peer, because one that is idle gives too few samples. go tool pprof adds them up.
func profileAll(t *testing.T, c *peertest.Processes, n int) {
	var profiling sync.WaitGroup
	defer profiling.Wait()
	for i := range n {
		read := c.Peer(i).Page(fmt.Sprintf("/debug/pprof/profile?seconds=%.0f", 4*scaleSpan.Seconds()))
		profiling.Go(func() {
			profile, err := read()
			if err == nil {
				err = os.WriteFile(filepath.Join(*scaleProf, fmt.Sprint(i, ".pprof")), profile, 0o600)
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
}

// workAndLoseATenth runs a job at all peers, and kills a tenth of them while they work. It returns how
// many are left.
func workAndLoseATenth(t *testing.T, c *peertest.Processes, n int) (left int) {
	program := exec.CommandContext(t.Context(), peertest.Program(t, "internal/rigs/peertest/testdata/everywhere"))
	program.Env = append(os.Environ(), "RAYGO_ADDRESS=unix://"+c.Peer(0).Ready.Socket)
	program.Stderr = t.Output()
	out, err := program.StdoutPipe()
	if err == nil {
		err = program.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = program.Wait() }() // What it prints counts.
	var used, results int
	begin := time.Now()
	if _, err := fmt.Fscanln(out, &used); err != nil || used != n {
		t.Fatalf("the job has used %d of %d peers: %v", used, n, err)
	}
	t.Logf("a job has used all %d peers after %.1f s", n, time.Since(begin).Seconds())

	time.Sleep(5 * time.Second)
	left, killed := n-n/10, time.Now()
	for i := left; i < n; i++ { // Kill waits for each, so they would not end at once.
		_ = unix.Kill(c.Peer(i).PID(), unix.SIGKILL)
	}
	for i := left; i < n; i++ {
		c.Peer(i).Kill()
	}
	for i := range left { // Asking takes time too, so this is an upper bound.
		for links(t, c.Peer(i)) > float64(left-1) && time.Since(killed) < 2*time.Minute {
			time.Sleep(250 * time.Millisecond)
		}
	}
	t.Logf("all know of %d deaths after %.1f s", n-left, time.Since(killed).Seconds())
	if _, err := fmt.Fscanln(out, &results); err != nil || results != n {
		t.Errorf("the job has %d of %d results: %v", results, n, err)
	}
	return left
}

// watchIdle returns the cells of a row: what the median peer holds, and spends in a second.
func watchIdle(t *testing.T, peers []*peertest.Process, n int) string {
	var pss, private, connections, handshakes []float64
	series := func(name string) func(*peertest.Process) float64 {
		return func(p *peertest.Process) float64 { return sumOfSeries(t, p.Metrics(), name, `direction="out"`) }
	}
	// Each figure has a span of its own, so that the CPU time is without the answers to these questions.
	cpu := rates(peers, *scaleSpan, func(p *peertest.Process) float64 { return cpuSeconds(t, p) })
	frames := rates(peers, *scaleSpan/2, series("raygo_link_frames_total"))
	bytes := rates(peers, *scaleSpan/2, series("raygo_link_bytes_total"))
	for _, p := range peers {
		rollup, err := os.ReadFile(fmt.Sprintf("/proc/%d/smaps_rollup", p.PID()))
		if err != nil {
			t.Fatal(err)
		}
		text := strings.ReplaceAll(string(rollup), " kB", "")
		pss = append(pss, sumOfSeries(t, text, "Pss:")/1024)
		private = append(private, sumOfSeries(t, text, "Pss_Anon:")/1024)
		opened := sumOfSeries(t, p.Metrics(), "raygo_links_opened_total")
		connections = append(connections, sumOfSeries(t, p.Metrics(), "raygo_links "))
		handshakes = append(handshakes, opened)
		if n <= *scaleMesh && opened != float64(n-1) {
			t.Errorf("%d peers: one has opened %.0f links, so the cluster was not at rest", n, opened)
		}
	}
	return fmt.Sprintf("%.0f MiB | %.0f MiB | %.1f ms/s | %.0f /s | %.1f kB/s | %.0f | %.0f",
		middle(pss), middle(private), 1000*middle(cpu), middle(frames), middle(bytes)/1000,
		middle(connections), middle(handshakes))
}

// links counts a peer's links, with those that rest.
func links(t *testing.T, p *peertest.Process) float64 {
	text := p.Metrics()
	return sumOfSeries(t, text, "raygo_links ") + sumOfSeries(t, text, "raygo_links_resting ")
}

// rates returns by how much a counter of each peer rises in a second.
func rates(peers []*peertest.Process, span time.Duration, read func(*peertest.Process) float64) []float64 {
	values, begins := make([]float64, len(peers)), make([]time.Time, len(peers))
	for i, p := range peers {
		values[i], begins[i] = read(p), time.Now()
	}
	time.Sleep(span)
	for i, p := range peers {
		values[i] = (read(p) - values[i]) / time.Since(begins[i]).Seconds()
	}
	return values
}

// cpuSeconds reads a process's CPU clock, which is finer than the ticks in /proc.
func cpuSeconds(t *testing.T, p *peertest.Process) float64 {
	const cpuClockSched = 2 // as clock_getcpuclockid(3) has it
	var spent unix.Timespec
	if err := unix.ClockGettime(int32(^p.PID()<<3|cpuClockSched), &spent); err != nil {
		t.Fatal(err)
	}
	return time.Duration(spent.Nano()).Seconds()
}

// sumOfSeries adds up the last words of the lines that have the prefix and all the labels.
func sumOfSeries(t *testing.T, text, prefix string, labels ...string) (sum float64) {
	for line := range strings.Lines(text) {
		lacks := func(label string) bool { return !strings.Contains(line, label) }
		if !strings.HasPrefix(line, prefix) || slices.ContainsFunc(labels, lacks) {
			continue
		}
		words := strings.Fields(line)
		value, err := strconv.ParseFloat(words[len(words)-1], 64)
		if err != nil {
			t.Fatal(err)
		}
		sum += value
	}
	return sum
}

func middle(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }
