package archtest

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
)

// module is the path of this module; the tables below leave it out.
const module = "github.com/raygo/raygo"

// moduleRoot is where each test goes first. A change of directory in TestMain would be hidden from
// go test, which would then keep a cached result although the files have changed.
const moduleRoot = "../../.."

// A layer is a rule about what some packages of this module may import from it. A pattern is a
// path within the module, or "." for the root. "a/..." is a and all below it, "a/*/..." only the latter.
type layer struct {
	packages []string
	only     []string // if set, all that they may import
	never    []string // what they may not import
	why      string
}

// layers is the drawing of ARCHITECTURE.md.
var layers = []layer{
	{
		packages: []string{"."}, never: []string{"..."},
		why: "the root holds the words that all layers share",
	},
	{
		packages: []string{"sched/..."}, only: []string{".", "sched/...", "internal/backoff"},
		why: "the core decides and knows nothing of who carries it out",
	},
	{
		packages: []string{"sched/job/...", "sched/replica/...", "sched/msg/..."},
		never:    []string{"sched", "sched/owner", "sched/place", "sched/executor", "sched/failover"},
		why:      "followers run a job's state and its log without a scheduler",
	},
	{
		packages: []string{"objects/..."}, only: []string{".", "objects/...", "internal/..."},
		why: "the store is a library that node wires up",
	},
	{
		packages: []string{"gossip/..."}, only: []string{".", "gossip/...", "internal/..."},
		why: "gossip is a library that node wires up",
	},
	{
		packages: []string{"dht/..."}, only: []string{".", "dht/...", "internal/..."},
		why: "the DHT is a library that node wires up",
	},
	{
		packages: []string{"sdk", "sdk/ipc", "sdk/internal/..."},
		only:     []string{".", "sdk/ipc", "sdk/internal/...", "internal/..."},
		why:      "a program talks to its peer through sdk/ipc alone",
	},
	{
		packages: []string{"node/..."}, never: []string{"sdk", "sdk/p2p", "cmd/...", "simnet/..."},
		why: "a peer knows nothing of the programs, commands and simulations that run it",
	},
	{
		packages: []string{"objects/...", "gossip/...", "dht/...", "node/...", "sdk/...", "cmd/...", "simnet/..."},
		never:    []string{"internal/rigs/..."},
		why:      "only tests use the rigs",
	},
	{
		packages: []string{"node/*/..."}, never: []string{"node"},
		why: "node wires its parts together, and no part reaches back",
	},
	{
		packages: []string{"cmd/raygo/internal/..."},
		never: []string{
			"cmd/raygo/internal/benchcmd", "cmd/raygo/internal/clustercmd", "cmd/raygo/internal/debugcmd",
			"cmd/raygo/internal/democmd", "cmd/raygo/internal/execcmd", "cmd/raygo/internal/jobcmd",
			"cmd/raygo/internal/lookcmd", "cmd/raygo/internal/runcmd", "cmd/raygo/internal/upcmd",
		},
		why: "only package main knows the families of commands",
	},
}

// thin are the packages that programs without a peer inside link: neither they
// nor anything they import may bring in what is heavy.
var thin = []string{".", "sdk/ipc", "sdk", "objects"}

// heavy are prefixes of what thin packages never link.
var heavy = []string{
	"github.com/libp2p/", "github.com/prometheus/", "github.com/spf13/", module + "/node", module + "/cmd",
	"google.golang.org/protobuf", "net/http", module + "/internal/platform/meter",
}

// pkg is what go list says of a package.
type pkg struct {
	ImportPath, Dir, Name string
	GoFiles               []string
	TestGoFiles           []string
	XTestGoFiles          []string
	Imports, Deps         []string
	Standard              bool
	Export                string // file with the package's types
	Module                *struct{ Path string }
}

// short is the package's path within the module; "." is the root.
func (p *pkg) short() string {
	if p.ImportPath == module {
		return "."
	}
	return strings.TrimPrefix(p.ImportPath, module+"/")
}

// listed runs go list once for all tests here.
var listed = sync.OnceValues(func() (map[string]*pkg, error) {
	return goList("-deps", "./...")
})

func goList(args ...string) (map[string]*pkg, error) {
	cmd := exec.Command("go", append([]string{
		"list", "-e", "-tags=slow",
		"-json=ImportPath,Dir,Name,GoFiles,TestGoFiles,XTestGoFiles,Imports,Deps,Standard,Export,Module",
	}, args...)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, errors.New("go list: " + err.Error() + "\n" + stderr.String())
	}
	all := map[string]*pkg{}
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		p := new(pkg)
		if err := dec.Decode(p); errors.Is(err, io.EOF) {
			return all, nil
		} else if err != nil {
			return nil, err
		}
		all[p.ImportPath] = p
	}
}

// packages are those of this module, in order of their paths.
func packages(t *testing.T) []*pkg {
	t.Helper()
	all, err := listed()
	if err != nil {
		t.Fatal(err)
	}
	var own []*pkg
	for _, p := range all {
		if p.Module != nil && p.Module.Path == module {
			own = append(own, p)
		}
	}
	slices.SortFunc(own, func(a, b *pkg) int { return strings.Compare(a.ImportPath, b.ImportPath) })
	return own
}

// matches reports whether a path within the module fits one of the patterns.
func matches(patterns []string, path string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		if parent, ok := strings.CutSuffix(pattern, "/*/..."); ok {
			return strings.HasPrefix(path, parent+"/")
		}
		if top, ok := strings.CutSuffix(pattern, "/..."); ok {
			return path == top || strings.HasPrefix(path, top+"/")
		}
		return pattern == path || pattern == "..."
	})
}

func TestImportsPointOneWay(t *testing.T) {
	t.Chdir(moduleRoot)
	own := packages(t)
	for _, l := range layers {
		ruled := 0
		for _, p := range own {
			if !matches(l.packages, p.short()) {
				continue
			}
			ruled++
			for _, dep := range own {
				if !slices.Contains(p.Imports, dep.ImportPath) {
					continue
				}
				if matches(l.never, dep.short()) || l.only != nil && !matches(l.only, dep.short()) {
					t.Errorf("package %s imports %s, but %s", p.short(), dep.short(), l.why)
				}
			}
		}
		if ruled == 0 {
			t.Errorf("the rule for %v names no package", l.packages)
		}
	}
}

func TestProgramsStayThin(t *testing.T) {
	t.Chdir(moduleRoot)
	all, err := listed()
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range thin {
		path := module
		if name != "." {
			path += "/" + name
		}
		p := all[path]
		if p == nil {
			t.Errorf("package %s is gone: take it out of thin in layers_test.go", name)
			continue
		}
		for _, dep := range p.Deps {
			for _, h := range heavy {
				if strings.HasPrefix(dep, h) {
					t.Errorf("package %s links %s: it is in every program and every worker; find the import with 'go "+
						"mod why -vendor %s' or 'go list -deps' and take it out", name, dep, dep)
				}
			}
		}
	}
}
