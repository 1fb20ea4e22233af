package datadir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/node/internal/startup"
)

// networkLocks are the ways in which flock behaves between hosts.
var networkLocks = map[string]func(fd, how int) error{
	"working": unix.Flock,
	"local":   func(int, int) error { return nil },
	"absent":  func(int, int) error { return unix.ENOSYS },
}

func putKey(t *testing.T, dir string) {
	t.Helper()
	key := filepath.Join(dir, keysDir, keyName)
	if err := errors.Join(os.MkdirAll(filepath.Dir(key), 0o700), os.WriteFile(key, nil, 0o600)); err != nil {
		t.Error(err)
	}
}

// startHosts locks the default directory from fifty hosts at once, and returns the host of each directory.
func startHosts(t *testing.T, base string, like site) map[string]string {
	var mu sync.Mutex
	var wg sync.WaitGroup
	hosts := map[string]string{}
	var locks []*dataLock
	for i := range 50 {
		wg.Go(func() {
			s := site{fmt.Sprint("n", i), like.network, like.flock}
			dir, l, err := s.lockDefault(base)
			if err != nil {
				t.Error(err)
				return
			}
			putKey(t, dir)
			mu.Lock()
			defer mu.Unlock()
			hosts[dir], locks = s.host, append(locks, l)
		})
	}
	wg.Wait()
	for _, l := range locks {
		l.release()
	}
	return hosts
}

func TestHostsThatShareAHomeKeepADirectoryEach(t *testing.T) {
	sites := map[string]site{"a local disk": {flock: unix.Flock}}
	for name, flock := range networkLocks {
		sites[name+" locks"] = site{network: true, flock: flock}
	}
	for name, like := range sites {
		base := t.TempDir()
		putKey(t, base) // of an earlier release
		first, again := startHosts(t, base, like), startHosts(t, base, like)
		if len(first) != 50 || first[base] == "" || fmt.Sprint(first) != fmt.Sprint(again) {
			t.Errorf("%s: first %v\nthen %v", name, first, again)
		}
	}
}

func TestARenamedHostKeepsItsDirectory(t *testing.T) {
	base := t.TempDir()
	for _, host := range []string{"old", "new"} {
		dir, l, err := site{host, false, unix.Flock}.lockDefault(base)
		l.release()
		if err != nil || dir != base {
			t.Fatalf("%s got %s: %v", host, dir, err)
		}
		putKey(t, dir)
	}
}

func TestANamedDirectoryServesOneHostAtATime(t *testing.T) {
	for name, flock := range networkLocks {
		dir, a, b := t.TempDir(), site{"a", true, flock}, site{"b", true, flock}
		l, err := a.lock(dir, true)
		if err != nil {
			t.Fatal(name, err)
		}
		if _, err := b.lock(dir, true); !errors.Is(err, startup.ErrInUse) ||
			!strings.Contains(err.Error(), `host "a"`) {
			t.Errorf("%s: while the other runs: %v", name, err)
		}
		l.release()
		if l, err = b.lock(dir, true); err != nil {
			t.Fatalf("%s: after the other has stopped: %v", name, err)
		}
		l.stop()
		long := time.Now().Add(-2 * freshFor)
		if err := errors.Join(l.file.Close(), os.Chtimes(l.file.Name(), long, long)); err != nil {
			t.Fatal(err)
		}
		if l, err = a.lock(dir, true); err != nil {
			t.Errorf("%s: after the other was killed: %v", name, err)
		}
		l.release()
	}
}

// systemd-tmpfiles enters a directory only if it gets an exclusive lock on it.
func TestADirectoryInTmpIsSparedUntilItIsClosed(t *testing.T) {
	t.Setenv("XDG_RUNTIME_DIR", t.TempDir())
	t.Setenv("XDG_DATA_HOME", t.TempDir())
	d, err := Open(filepath.Join(t.TempDir(), "tmp", "data"), false)
	if err != nil {
		t.Fatal(err)
	}
	cleaner, err := os.Open(d.scratch)
	if err != nil {
		t.Fatal(err)
	}
	defer cleaner.Close()
	if err := unix.Flock(int(cleaner.Fd()), unix.LOCK_EX|unix.LOCK_NB); !errors.Is(err, unix.EWOULDBLOCK) {
		t.Errorf("a cleaner's lock while the peer runs: %v", err)
	}
	d.Close()
	if err := unix.Flock(int(cleaner.Fd()), unix.LOCK_EX); err != nil {
		t.Errorf("a cleaner's lock afterwards: %v", err)
	}
}

func TestClosingNoDirectoryDoesNothing(*testing.T) { (*Dir)(nil).Close() }
