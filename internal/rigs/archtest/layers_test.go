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
// path within the module. "a/..." is a and all below it, "a/*/..." only the latter.
type layer struct {
	packages []string
	only     []string // if set, all that they may import
	never    []string // what they may not import
	why      string
}

// corePackages are sched and those of its parts that other packages use too.
var corePackages = []string{"sched/...", "internal/msg", "internal/replica", "internal/timers"}

// peerPackages are node and those of its parts that commands or rigs use too.
var peerPackages = []string{
	"node/...", "internal/network/...", "internal/process/...", "internal/dashboard", "internal/disk",
	"internal/transcript",
}

// layers is the drawing of ARCHITECTURE.md.
var layers = []layer{
	{
		packages: []string{"internal/model"}, never: []string{"..."},
		why: "it holds the types that all layers share",
	},
	{
		packages: corePackages, only: slices.Concat(corePackages, []string{"internal/model", "internal/backoff"}),
		why: "the core decides and knows nothing of who carries it out",
	},
	{
		packages: []string{"sched/internal/job", "internal/replica", "internal/msg"},
		never: []string{
			"sched", "sched/internal/owner", "sched/internal/place", "sched/internal/executor",
			"sched/internal/failover",
		},
		why: "followers run a job's state and its log without a scheduler",
	},
	{
		packages: []string{"objects", "gossip", "dht"}, only: []string{"internal/..."},
		never: slices.Concat(corePackages, peerPackages, []string{"internal/ipc"}),
		why:   "the store, gossip and the DHT are libraries that node wires up",
	},
	{
		packages: []string{"internal/network/swarm", "internal/network/topic"},
		only:     []string{"objects", "gossip", "internal/..."},
		never:    slices.Concat(corePackages, peerPackages, []string{"internal/ipc"}),
		why:      "it only puts the store or gossip on the network",
	},
	{
		packages: []string{
			"sdk", "internal/ipc", "sdk/internal/govalue", "sdk/internal/inputs", "sdk/internal/unsaved",
		},
		only: []string{"sdk/internal/...", "internal/..."}, never: slices.Concat(corePackages, peerPackages),
		why: "a program talks to its peer through internal/ipc alone",
	},
	{
		packages: peerPackages, never: []string{"sdk", "sdk/p2p", "cmd/...", "simnet", "internal/hosts"},
		why: "a peer knows nothing of the programs, commands and simulations that run it",
	},
	{
		packages: slices.Concat(peerPackages, []string{"objects", "gossip", "dht", "sdk/...", "cmd/...", "simnet"}),
		never:    []string{"internal/rigs/..."},
		why:      "only tests use the rigs",
	},
	{
		packages: slices.Concat([]string{"node/*/..."}, peerPackages[1:]), never: []string{"node"},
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
var thin = []string{"internal/model", "internal/ipc", "sdk", "objects"}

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

// short is the package's path within the module.
func (p *pkg) short() string { return strings.TrimPrefix(p.ImportPath, module+"/") }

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
		p := all[module+"/"+name]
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
