package peertest

import (
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/raygo/raygo/internal/rigs/testcache"
	"github.com/raygo/raygo/internal/testmode"
)

// stripped leaves out debug information, which is slow to link. Stacks keep their names.
const stripped = "-ldflags=-s"

// Build cross-compiles pkg and returns the executable's path. how is "build" or "test -c". For this
// machine prefer [Program]: Build turns cgo off, and so compiles most packages a second time.
func Build(t testing.TB, platform, how, pkg string) string {
	t.Helper()
	testmode.NeedsPeer(t)
	if err := testcache.DependOn(pkg); err != nil {
		t.Fatal(err)
	}
	goos, arch, _ := strings.Cut(platform, "/")
	file := filepath.Join(t.TempDir(), path.Base(pkg)+"-"+arch)
	cmd := exec.Command("go", append(strings.Fields(how), stripped, "-o", file, pkg)...)
	cmd.Env = append(os.Environ(), "GOOS="+goos, "GOARCH="+arch, "CGO_ENABLED=0")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build %s for %s: %v\n%s", pkg, platform, err, out)
	}
	return file
}

// Command returns the path of raygo-peer.
func Command(t testing.TB) string {
	t.Helper()
	return Program(t, "cmd/raygo-peer")
}

// builds has a func() (string, error) for each folder that Program was asked for.
var builds sync.Map

// Program builds the main package in a folder of this module, and returns the executable's path. All
// tests of a checkout share that file.
func Program(t testing.TB, folder string) string {
	t.Helper()
	testmode.NeedsPeer(t)
	once, _ := builds.LoadOrStore(folder, sync.OnceValues(func() (string, error) { return build(folder) }))
	file, err := once.(func() (string, error))()
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// build writes to a fixed path, where go build leaves an unchanged executable alone. Concurrent test
// processes take turns.
func build(folder string) (string, error) {
	pkg := "github.com/raygo/raygo/" + folder
	if err := testcache.DependOn(pkg); err != nil {
		return "", err
	}
	dir, err := buildDir()
	if err != nil {
		return "", err
	}
	dir = filepath.Join(dir, folder)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	lock, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return "", err
	}
	defer lock.Close()
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX); err != nil {
		return "", fmt.Errorf("wait for another test that builds: %w", err)
	}
	file := filepath.Join(dir, path.Base(folder))
	out, err := exec.Command("go", "build", stripped, "-o", file, pkg).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", folder, err, out)
	}
	return file, nil
}

// tempDir is read early, because some tests point $TMPDIR at a folder that ends with them.
var tempDir = os.TempDir()

// buildDir is the folder for this checkout and these build settings. The checkout is known by its
// inode, because containers that share /tmp may have different ones at one path.
func buildDir() (string, error) {
	settings, err := exec.Command("go", "env", "GOMOD", "GOFLAGS", "CGO_ENABLED").Output()
	if err != nil {
		return "", fmt.Errorf("ask the go command for its settings: %w", err)
	}
	gomod, _, _ := strings.Cut(string(settings), "\n")
	var root syscall.Stat_t
	if err := syscall.Stat(filepath.Dir(gomod), &root); err != nil {
		return "", fmt.Errorf("find the checkout of %s: %w", gomod, err)
	}
	key := sha256.Sum256(fmt.Append(settings, root.Dev, root.Ino))
	return filepath.Join(tempDir, fmt.Sprint("raygo-peertest-", os.Getuid()), fmt.Sprintf("%x", key[:6])), nil
}
