//go:build slow

package compat

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/mod/semver"
)

var (
	commit = flag.String("release", "", "the `COMMIT` of the release to test against")
	python = flag.String("python", "", "an interpreter that has the package's dependencies, joblib, dask and tqdm")
	number = flag.String("number", "", "the release's `VERSION`, such as 0.3.0")

	earlier = flag.Bool("earlier", false, "the release is not the checkout's neighbour, so no rolling upgrade is tried")
)

// The releases that first had these features.
const (
	withActors      = "0.2.0" // also groups, tokens, raygo submit and raygo up
	withCheckpoints = "0.3.0" // also the directory and a job's files
	withFolders     = "0.4.0" // all that tasks write is kept
	withCache       = "0.6.0" // also upgrades of actors, and direct calls
)

// The first releases that have msg.RequiredOfPeers and msg.RequiredFeatures.
const (
	oldestAdmitted = "0.5.0"
	oldestClient   = "0.3.0"
)

// isAtLeast reports whether the release under test is the given one or a later one.
func isAtLeast(first string) bool { return semver.Compare("v"+*number, "v"+first) >= 0 }

// testTimeout is far more than any command here takes, but for a first build.
const testTimeout = 10 * time.Minute

// A version is a source tree and the commands built from it.
type version struct{ tree, bin string }

func (v version) command(name string) string { return filepath.Join(v.bin, name) }

func (v version) pythonPath() string { return "PYTHONPATH=" + filepath.Join(v.tree, "sdk/python/src") }

// The release's bin also has the Go programs of testdata.
var release, checkout version

func TestMain(m *testing.M) {
	flag.Parse()
	if *commit == "" {
		fmt.Println("skipped: -release names no commit")
		return
	}
	if !semver.IsValid("v" + *number) {
		fmt.Fprintln(os.Stderr, "-release needs -number, the version of that commit: see CHANGELOG.md")
		os.Exit(2)
	}
	// Go's build cache knows a package by its directory, so each run uses the same one.
	dir := filepath.Join(os.TempDir(), fmt.Sprint("raygo-compat-", os.Getuid()))
	os.RemoveAll(dir)
	err := os.Mkdir(dir, 0o700)
	if err == nil {
		err = build(dir)
	}
	code := 1
	if err == nil {
		code = m.Run()
	} else {
		fmt.Fprintln(os.Stderr, err)
	}
	os.RemoveAll(dir)
	os.Exit(code)
}

func build(dir string) error {
	root, err := filepath.Abs("../../..")
	if err != nil {
		return err
	}
	release = version{tree: filepath.Join(dir, "release"), bin: filepath.Join(dir, "old")}
	checkout = version{tree: root, bin: filepath.Join(dir, "new")}
	if err := os.Chmod(dir, 0o755); err != nil { // a job may run as a user of its own
		return err
	}
	if err := os.CopyFS(filepath.Join(release.tree, "internal/programs"), os.DirFS("testdata")); err != nil {
		return err
	}
	programs := []string{"./internal/programs/driver"}
	if isAtLeast(withActors) {
		programs = append(programs, "./internal/programs/actors")
	}
	if isAtLeast(withCheckpoints) {
		programs = append(programs, "./internal/programs/ledger")
	}
	if isAtLeast(withCache) {
		programs = append(programs, "./internal/programs/shop")
	}
	archive := filepath.Join(dir, "release.tar")
	commands := []string{"./cmd/raygo", "./cmd/raygo-peer"}
	for _, step := range []invocation{
		{dir: root, args: []string{"git", "-c", "safe.directory=*", "archive", "-o", archive, *commit}},
		{dir: release.tree, args: []string{"tar", "-xf", archive}},
		{dir: release.tree, args: slices.Concat(goBuild(release), commands, programs)},
		{dir: checkout.tree, args: slices.Concat(goBuild(checkout), commands)},
	} {
		if _, err := step.output(); err != nil {
			return err
		}
	}
	return nil
}

func goBuild(v version) []string { return []string{"go", "build", "-ldflags=-s", "-o", v.bin + "/"} }

// An invocation is a command line, with what it adds to the environment.
type invocation struct {
	dir   string
	env   []string
	stdin string
	args  []string
}

func (i invocation) command(ctx context.Context) *exec.Cmd {
	cmd := exec.CommandContext(ctx, i.args[0], i.args[1:]...)
	inherited := slices.DeleteFunc(os.Environ(), func(kv string) bool { return strings.HasPrefix(kv, "RAYGO_") })
	cmd.Dir, cmd.Env, cmd.Stdin = i.dir, append(inherited, i.env...), strings.NewReader(i.stdin)
	return cmd
}

func (i invocation) output() (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	cmd := i.command(ctx)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", strings.Join(i.args, " "), err, out, &stderr)
	}
	return string(out), nil
}

func (i invocation) run(t *testing.T) string {
	t.Helper()
	out, err := i.output()
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// kept fails for each of the release's names that the checkout lacks.
func kept(t *testing.T, what string, released, present []string) {
	t.Helper()
	if len(released) == 0 {
		t.Fatalf("found no %s in the release", what)
	}
	for _, name := range released {
		if !slices.Contains(present, name) {
			t.Errorf("%s is gone: %s", what, name)
		}
	}
}

func needsPython(t *testing.T) {
	t.Helper()
	if *python == "" {
		t.Skip("-python names no interpreter")
	}
}

func needsRelease(t *testing.T, first string) {
	t.Helper()
	if !isAtLeast(first) {
		t.Skipf("it needs what came with %s", first)
	}
}

func needsNeighbour(t *testing.T) {
	t.Helper()
	if *earlier {
		t.Skipf("%s is not the checkout's neighbour", *number)
	}
}
