//go:build slow

package peertest_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"go.yaml.in/yaml/v3"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
)

var update = flag.Bool("update", false, "write docs/reference/metrics.md")

// family is one metric as a peer exports it.
type family struct {
	name, kind, help string
	labels           map[string]map[string]bool // names with the values there are
}

// exported are the metrics of a peer of a cluster that has run tasks here and elsewhere,
// has a GPU and reports spans.
func exported(t *testing.T) (text string, all map[string]*family) {
	t.Helper()
	bin := t.TempDir()
	err := os.WriteFile(filepath.Join(bin, "nvidia-smi"),
		[]byte("#!/bin/sh\necho GPU-00000000-0000-0000-0000-000000000001, Made up, 50, 1024, 4096\n"), 0o700)
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", newCollector(t).URL)
	c := peertest.Cluster(t, 2, peertest.Options{Args: []string{"--http", "127.0.0.1:0", "--num-gpus", "1"}})
	ctx := c.Peer(0).Driver()
	for _, id := range c.IDs() {
		if _, err := raygo.Get(ctx, whereAmI.Options(on(id)).Remote(ctx)); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := raygo.Get(ctx, failAway.Remote(ctx)); err == nil {
		t.Fatal("no error")
	}
	waitFor(t, "the GPU is seen", func() bool {
		text = c.Peer(0).Metrics()
		return strings.Contains(text, "raygo_gpu")
	})
	return text, families(text)
}

var (
	sampleLine = regexp.MustCompile(`^(\w+)(?:\{(.*)\})? `)
	labelPair  = regexp.MustCompile(`(\w+)="((?:[^"\\]|\\.)*)"`)
)

// families reads the text form of Prometheus.
func families(text string) map[string]*family {
	all := map[string]*family{}
	var last *family
	for line := range strings.Lines(text) {
		switch words := strings.SplitN(strings.TrimSpace(line), " ", 4); {
		case words[0] == "#" && words[1] == "HELP":
			last = &family{name: words[2], help: words[3], labels: map[string]map[string]bool{}}
			all[last.name] = last
		case words[0] == "#":
			last.kind = words[3]
		default:
			for _, l := range labelPair.FindAllStringSubmatch(sampleLine.FindStringSubmatch(line)[2], -1) {
				if last.labels[l[1]] == nil {
					last.labels[l[1]] = map[string]bool{}
				}
				last.labels[l[1]][l[2]] = true
			}
		}
	}
	return all
}

// Names, units and types are those that users of Prometheus expect; docs/reference/metrics.md, the
// dashboard and the alert rules speak of what there is.
func TestMetrics(t *testing.T) {
	text, all := exported(t)
	problems, err := promlint.New(strings.NewReader(text)).Lint()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		if strings.HasPrefix(p.Metric, "raygo_") {
			t.Errorf("%s: %s", p.Metric, p.Text)
		}
	}
	for _, want := range []string{
		`raygo_task_attempts_total{function="peertest_test.whereIRun",outcome="finished"} 1`,
		`raygo_task_failures_total{error="TASK_ERROR"} 1`,
		`raygo_gpu_busy_ratio{gpu="GPU-00000000-0000-0000-0000-000000000001",model="Made up"} 0.5`,
		`raygo_task_run_seconds_count{function="peertest_test.whereIRun"} 1`,
		`raygo_task_run_seconds_bucket{function="peertest_test.whereIRun",le="+Inf"} 1`,
	} {
		if !strings.Contains(text, want+"\n") {
			t.Errorf("there is no %s", want)
		}
	}
	documented(t, all)
	for _, expr := range expressions(t) {
		checkExpression(t, expr, all)
	}
	if t.Failed() {
		t.Log(text)
	}
}

// diagnostic matches the metrics of mechanisms that an operator cannot influence.
var diagnostic = regexp.MustCompile(`^raygo_(dht_|topic_|survey|rumours|job_accounts|held_|late_notices|routes|` +
	`private_records|probe_|placement_transfers|equal_argument_|object_(checked|connections)|debugger_|` +
	`link_(dials|frames|inline)|links_(opened|woken)|member_deny_list_epoch|members_known|job_archives|` +
	`actor_(callers_held|upgrade_requests)|awaited_peers|directory_requests|fetches_waiting|link_(queued|refusals)|` +
	`links_resting|presence|relay_window|values_exposed|worker_(templates|forks)|history_dropped|peer_requests_|` +
	`peers_refused_dead|scheduler_limits|strangers_)`)

// tables is the generated part of the page: a table for each type, and then the names of the diagnostic metrics.
func tables(all map[string]*family) string {
	rows := map[string]string{}
	var diagnostics string
	for _, name := range slices.Sorted(maps.Keys(all)) {
		f := all[name]
		if !strings.HasPrefix(name, "raygo_") {
			continue
		}
		delete(f.labels, "le")
		if len(f.labels) > 0 {
			name += "{" + strings.Join(slices.Sorted(maps.Keys(f.labels)), ",") + "}"
		}
		if diagnostic.MatchString(name) {
			diagnostics += "`" + name + "`,\n"
		} else {
			rows[f.kind] += fmt.Sprintf("| `%s` | %s |\n", name, f.help)
		}
	}
	var b strings.Builder
	for _, kind := range []string{"Gauge", "Counter", "Histogram"} {
		fmt.Fprintf(&b, "## %ss\n\n| Metric | Meaning |\n|---|---|\n%s\n", kind, rows[strings.ToLower(kind)])
	}
	fmt.Fprintf(&b, "## Diagnostics\n\nThese measure raygo's internals, for its developers and for bug reports:\n%s.\n",
		strings.TrimSuffix(diagnostics, ",\n"))
	return b.String()
}

// documented checks docs/reference/metrics.md against the metrics.
func documented(t *testing.T, all map[string]*family) {
	t.Helper()
	const path = "../../../docs/reference/metrics.md"
	old, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	head, _, _ := strings.Cut(string(old), "## Gauges")
	page := head + tables(all)
	if *update {
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if page != string(old) {
		t.Errorf("%s is out of date: go test -tags slow ./internal/rigs/peertest -run TestMetrics -update writes it",
			path)
	}
}

// expressions are those of the alert rules and the dashboard.
func expressions(t *testing.T) (all []string) {
	t.Helper()
	var walk func(v any)
	walk = func(v any) {
		switch v := v.(type) {
		case []any:
			for _, v := range v {
				walk(v)
			}
		case map[string]any:
			for key, v := range v {
				if text, ok := v.(string); ok && (key == "expr" || key == "definition") {
					all = append(all, text)
				}
				walk(v)
			}
		}
	}
	for path, decode := range map[string]func([]byte, any) error{
		"../../../docs/cluster/alerts.yaml": yaml.Unmarshal, "../../../docs/cluster/grafana/raygo.json": json.Unmarshal,
	} {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		var v any
		if err := decode(b, &v); err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		before := len(all)
		walk(v)
		if len(all) == before {
			t.Errorf("%s has no expressions", path)
		}
	}
	return all
}

var (
	selector = regexp.MustCompile(`\b((?:raygo|process|go|libp2p)_\w+)(?:\{([^}]*)\})?`)
	matcher  = regexp.MustCompile(`(\w+)(=~|!~|!=|=)"([^"]*)"`)
	grouping = regexp.MustCompile(`\b(?:by|without) \(([^)]*)\)`)
)

// checkExpression holds what an expression names against the metrics. That it is PromQL is
// for Prometheus to say; what goes wrong is names.
func checkExpression(t *testing.T, expr string, all map[string]*family) {
	t.Helper()
	known := map[string]bool{"le": true, "instance": true}
	for _, s := range selector.FindAllStringSubmatch(expr, -1) {
		f := all[s[1]]
		if f == nil {
			f = all[strings.TrimSuffix(s[1], "_bucket")]
		}
		if f == nil {
			t.Errorf("%s: no peer exports %s", expr, s[1])
			continue
		}
		for label := range f.labels {
			known[label] = true
		}
		for _, m := range matcher.FindAllStringSubmatch(s[2], -1) {
			label, how, value := m[1], m[2], m[3]
			if label == "instance" {
				continue
			}
			pattern := regexp.MustCompile("^(?:" + value + ")$")
			if how == "=" || how == "!=" {
				pattern = regexp.MustCompile("^" + regexp.QuoteMeta(value) + "$")
			}
			if !slices.ContainsFunc(slices.Collect(maps.Keys(f.labels[label])), pattern.MatchString) {
				t.Errorf("%s: %s has no %s that matches %q, but %v",
					expr, s[1], label, value, slices.Sorted(maps.Keys(f.labels[label])))
			}
		}
	}
	for _, g := range grouping.FindAllStringSubmatch(expr, -1) {
		for label := range strings.SplitSeq(g[1], ", ") {
			if !known[label] {
				t.Errorf("%s: it groups by %s, which its metrics do not have", expr, label)
			}
		}
	}
}
