package python

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/bundle"
	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/msg"
)

// These tests need no Python. Those with real interpreters are in sdk/python/tests.

func write(t testing.TB, path string) string {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, nil, 0o755)); err != nil {
		t.Error(err)
	}
	return path
}

func installation(t *testing.T, version string) string {
	dir := t.TempDir()
	write(t, dir+"/lib/python"+version+"/os.py")
	return write(t, dir+"/bin/python"+version)
}

func zipped(t testing.TB, names ...string) []byte {
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	for _, name := range names {
		if _, err := z.Create(name); err != nil {
			t.Fatal(err)
		}
	}
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

func TestFindTakesTheFirstOfEachVersion(t *testing.T) {
	shim := write(t, t.TempDir()+"/shims/python3.12")
	venv := write(t, t.TempDir()+"/bin/python3")
	write(t, prefix(venv)+"/pyvenv.cfg")
	write(t, prefix(venv)+"/lib/python3.12/site-packages/x.py")
	var dirs []string
	for _, p := range []string{shim, venv, installation(t, "3.12"), installation(t, "3.9"), installation(t, "3.10")} {
		dirs = append(dirs, filepath.Dir(p))
	}
	t.Setenv("PATH", strings.Join(dirs, ":"))
	t.Setenv("HOME", "")
	found, err := Find(nil, exists, exists)
	if err != nil || !slices.Equal(Versions(found), []string{"3.10", "3.12"}) || found[1].Path != venv {
		t.Fatalf("found %v, %v", found, err)
	}
	if _, err := Find([]string{shim}, exists, exists); err == nil {
		t.Error("a launcher was taken for an interpreter")
	}
	if _, err := Find([]string{venv}, func(string) bool { return false }, exists); err == nil {
		t.Error("an interpreter that tasks cannot read was taken")
	}
}

func TestAFreeThreadedPythonIsKnownByItsUsualName(t *testing.T) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "lib/python3.14t/os.py"))
	if in, err := Look(write(t, filepath.Join(dir, "bin/python3.14"))); err != nil || in.Version != "3.14t" {
		t.Errorf("it is %q, %v", in.Version, err)
	}
}

func TestPeersRunWhatTheyHaveAllOf(t *testing.T) {
	peer := Platform("linux/amd64", []string{"3.10", "3.13t"})
	for lacks, p := range map[string]*ipc.Python{
		"":                       {Version: "3.10", Go: []string{"linux/amd64"}},
		"needs Python 3.13,":     {Version: "3.13"},
		"--platform linux/amd64": {Version: "3.10", Go: []string{"linux/arm64"}},
	} {
		runs, why := msg.Runs(peer, Builds(p)[0]), msg.Lacks("p", peer, Builds(p))
		if runs != (lacks == "") || !strings.Contains(why, lacks) {
			t.Errorf("%v on %s: %v, %s", Builds(p), peer, runs, why)
		}
	}
}

func FuzzUnpack(f *testing.F) {
	f.Add(zipped(f, "work/", "work/a/b.py"))
	f.Add(zipped(f, "../outside"))
	f.Add(zipped(f, "a/../../outside/x"))
	f.Fuzz(func(t *testing.T, b []byte) {
		root, err := os.OpenRoot(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		defer root.Close()
		_, _ = bundle.Unpack(bytes.NewReader(b), int64(len(b)), root.Name(), "in", -1)
		_ = root.Remove(".given")
		_ = root.RemoveAll("in")
		if made := glob(root.Name(), "*"); len(made) > 0 {
			t.Fatalf("a bundle wrote outside of its directory: %v", made)
		}
	})
}

// testSandbox has a function in the place of the installer.
type testSandbox struct {
	dir     string
	install func(target string) error
	blind   string // a directory that workers do not see
}

func (r *testSandbox) Dir() string { return r.dir }
func (r *testSandbox) User() int   { return -1 }
func (r *testSandbox) Say(string)  {}
func (r *testSandbox) Sees(dir string) bool {
	return exists(dir) && (r.blind == "" || !strings.HasPrefix(dir, r.blind))
}

func (r *testSandbox) Run(_ context.Context, c *Command) error {
	if slices.Contains(c.Args, "list") {
		return nil
	}
	return r.install(c.Args[len(c.Args)-1] + "/packages")
}

func (r *testSandbox) packages(t *testing.T, j *Job, requirement string) (string, error) {
	p := &ipc.Packages{Requirements: []string{requirement}}
	return j.packages(t.Context(), r, &Interpreter{}, p, Command{}, "")
}

func TestPackagesAreInstalledOnceForEachIdentity(t *testing.T) {
	cache := &Cache{Dir: t.TempDir()}
	for requirement, want := range map[string]int32{"x==1": 2, "./x": 6} { // a file may have changed
		var runs atomic.Int32
		var wg sync.WaitGroup
		for i := range 6 {
			box := &testSandbox{
				dir: t.TempDir(), install: func(to string) error { runs.Add(1); write(t, to+"/x.py"); return nil },
			}
			if i == 0 {
				box.blind = cache.Dir
			}
			wg.Go(func() {
				dir, err := box.packages(t, &Job{Cache: cache, Identity: fmt.Sprint(i % 2)}, requirement)
				if err != nil || !box.Sees(dir+"/x.py") {
					t.Errorf("workers do not see the package in %q: %v", dir, err)
				}
			})
		}
		wg.Wait()
		if runs.Load() != want {
			t.Errorf("%s was installed %d times, want %d", requirement, runs.Load(), want)
		}
	}
}

func TestAnInstallerCannotHaveThePeerCopyItsSecrets(t *testing.T) {
	secrets := filepath.Dir(write(t, t.TempDir()+"/key"))
	box := &testSandbox{dir: t.TempDir(), install: func(to string) error {
		return errors.Join(os.Remove(to), os.Symlink(secrets, to))
	}}
	j := &Job{Cache: &Cache{Dir: t.TempDir()}}
	_, err := box.packages(t, j, "x")
	if kept := glob(j.Cache.Dir, "*", "*"); err == nil || len(kept) > 0 {
		t.Fatalf("error %v, and the cache has %v", err, kept)
	}
}

func TestTheCacheIsBoundedAndKeepsWhatIsUsed(t *testing.T) {
	cache := &Cache{Dir: t.TempDir()}
	box := &testSandbox{dir: t.TempDir(), install: func(string) error { return nil }}
	used, err := box.packages(t, &Job{Cache: cache}, "used")
	for i := 0; i < 2*maxUnused && err == nil; i++ {
		j := &Job{Cache: cache}
		_, err = box.packages(t, j, fmt.Sprint("x", i))
		cache.Release(j)
	}
	if n := len(glob(cache.Dir, "*", "*")); err != nil || n != maxUnused+2 || !exists(used) {
		t.Fatalf("%d sets are kept, the used one: %v; %v", n, exists(used), err)
	}
}

func TestTheCacheIsBoundedInBytes(t *testing.T) {
	cache := &Cache{Dir: t.TempDir()}
	for i, step := range []struct{ added, kept, sets int64 }{{4, 4, 1}, {5, 9, 2}, {3, 8, 2}, {11, 11, 1}} { // GiB
		dir := fmt.Sprint(cache.Dir, "/identity/", i)
		err := errors.Join(os.Truncate(write(t, dir+"/lib/sparse"), step.added<<30),
			os.Chtimes(dir, time.Time{}, time.Unix(int64(i+1), 0)), cache.Prune())
		sets := glob(cache.Dir, "*", "*")
		if err != nil || cache.Bytes() != step.kept<<30 || int64(len(sets)) != step.sets {
			t.Fatalf("step %+v: %d bytes in %v; %v", step, cache.Bytes(), sets, err)
		}
	}
}

// A conda environment is a whole installation. It has no pyvenv.cfg, and is on no PATH of a command that ssh runs.
func TestASharedCondaEnvironmentIsUsed(t *testing.T) {
	home, conda := t.TempDir(), installation(t, "3.13")
	if err := os.WriteFile(write(t, home+"/.conda/environments.txt"), []byte(prefix(conda)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("HOME", home)
	for _, name := range []string{"PATH", "PYENV_ROOT", "UV_PYTHON_INSTALL_DIR"} {
		t.Setenv(name, "")
	}
	found, err := Find(nil, exists, exists)
	if err != nil || !slices.Equal(Versions(found), []string{"3.13"}) {
		t.Errorf("found %v, %v", found, err)
	}
	own := Interpreter{Version: "3.13", Path: installation(t, "3.13")}
	j := &Job{Away: true, Have: []Interpreter{own}, Program: &ipc.Python{Version: "3.13", Executable: conda}}
	for blind, want := range map[string]string{"": conda, prefix(conda): own.Path} {
		in, err := j.choose(t.Context(), &testSandbox{blind: blind}, ipc.CallersPython{}, "")
		if err != nil || in.Path != want {
			t.Errorf("workers that do not see %q get %s, %v", blind, in.Path, err)
		}
	}
}
