package datadir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/lockdir"
	"github.com/raygo/raygo/node/internal/startup"
)

// Many hosts may have one home. A data directory therefore names the host that uses it, and a host that
// finds the default one taken has its own below it. Locks on a network file system may be local to a host
// or absent, so a running peer also keeps its lock file fresh there.

const (
	lockName = "lock"  // has the ID of the process that runs, and is empty after a clean stop
	hostName = "host"  // has the name of the host that used the directory last
	hostsDir = "hosts" // in the default data directory: those of other hosts

	touchEvery = 10 * time.Second
	freshFor   = time.Minute // allows for clocks that differ
	// nameWait is how long the holder of a lock may take to name its host. Earlier releases never do.
	nameWait = time.Second
)

// errOtherHost is wrapped, with ErrInUse, when a data directory is another host's.
var errOtherHost = errors.New("on host")

// site is a host's view of the file system that has a data directory.
type site struct {
	// host is this machine's name.
	host string
	// network says that the file system is a network one, whose locks may not reach other hosts.
	network bool
	flock   func(fd, how int) error
}

func siteOf(dir string) site { return site{lockdir.Host(), lockdir.OnNetwork(dir), unix.Flock} }

// OfHost returns the data directory of this host's peer if none is configured.
func OfHost() (string, error) {
	base, err := Default()
	if err != nil {
		return "", err
	}
	return siteOf(base).choose(base), nil
}

// own is the host's directory below the default one.
func (s site) own(base string) string { return filepath.Join(base, hostsDir, s.host) }

// choose returns the default data directory, base, or the host's own one below it.
func (s site) choose(base string) string {
	switch owner := hostOf(base); {
	case owner == s.host:
		return base
	case hasKey(s.own(base)):
	case owner == "" && (!s.network || hasKey(base)): // an earlier release did not say whose it is
		return base
	case !s.network && !exists(filepath.Join(base, hostsDir)): // a renamed host, or a new container
		return base
	}
	return s.own(base)
}

func hasKey(dir string) bool { return exists(filepath.Join(dir, keysDir, keyName)) }

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// hostOf returns the host that a data directory names, or "".
func hostOf(dir string) string {
	b, _ := os.ReadFile(filepath.Join(dir, hostName))
	return strings.TrimSpace(string(b))
}

// dataLock holds a data directory.
type dataLock struct {
	file     *os.File
	stop     context.CancelFunc
	touching sync.WaitGroup
}

// lockDefault locks what choose returns, or the host's own directory if another host was quicker.
func (s site) lockDefault(base string) (dir string, l *dataLock, err error) {
	if s.choose(base) == base {
		if l, err = s.lock(base, !s.network); !errors.Is(err, errOtherHost) {
			return base, l, err
		}
	}
	l, err = s.lock(s.own(base), true)
	return s.own(base), l, err
}

// lock makes a data directory and locks it. With adopt, it may be one that another host has stopped using.
func (s site) lock(dir string, adopt bool) (*dataLock, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("%w: make the data directory: %w", startup.ErrConfig, err)
	}
	f, err := os.OpenFile(filepath.Join(dir, lockName), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("%w: the data directory is not writable: %w", startup.ErrConfig, err)
	}
	if err := s.take(dir, f, adopt); err != nil {
		_ = f.Close()
		return nil, err
	}
	_ = f.Truncate(0)
	_, _ = f.WriteAt([]byte(strconv.Itoa(os.Getpid())), 0)
	ctx, stop := context.WithCancel(context.Background())
	l := &dataLock{file: f, stop: stop}
	if s.network {
		_ = f.Sync() // other hosts see only what has reached the server
		l.touching.Go(func() { l.touch(ctx) })
	}
	return l, nil
}

// take locks f, the lock file of dir, and names this host in dir.
func (s site) take(dir string, f *os.File, adopt bool) error {
	err := s.flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	switch {
	case errors.Is(err, unix.EWOULDBLOCK):
		for end := time.Now().Add(nameWait); hostOf(dir) == "" && time.Now().Before(end); {
			time.Sleep(10 * time.Millisecond)
		}
		return s.inUse(dir, f)
	case err != nil && !lockdir.Unsupported(err):
		return fmt.Errorf("lock the data directory %s: %w; choose another with --data-dir", dir, err)
	}
	if hostOf(dir) == "" && !errors.Is(s.name(dir), fs.ErrExist) {
		return nil
	}
	pid, fresh := holderOf(f)
	switch {
	case hostOf(dir) == s.host:
		if err != nil && fresh && pid != os.Getpid() && unix.Kill(pid, 0) == nil {
			return s.inUse(dir, f)
		}
		return nil
	case !adopt || s.network && fresh:
		return s.inUse(dir, f)
	}
	_ = atomicfile.WriteSynced(filepath.Join(dir, hostName), []byte(s.host+"\n")) // a full disk stops no peer
	return nil
}

// name writes the host's name into dir. Of hosts that try at once, all but one get fs.ErrExist.
func (s site) name(dir string) error {
	draft := filepath.Join(dir, "."+hostName+"-"+s.host)
	if err := atomicfile.WriteSynced(draft, []byte(s.host+"\n")); err != nil {
		return err
	}
	defer os.Remove(draft)
	return os.Link(draft, filepath.Join(dir, hostName))
}

// holderOf returns the process that a lock file names, and whether it has touched the file lately.
func holderOf(f *os.File) (pid int, fresh bool) {
	b, _ := io.ReadAll(io.NewSectionReader(f, 0, 32))
	pid, _ = strconv.Atoi(string(b))
	info, err := f.Stat()
	return pid, pid > 0 && err == nil && time.Since(info.ModTime()) < freshFor
}

// inUse returns the error for a data directory that another process has, naming that process and its host.
func (s site) inUse(dir string, f *os.File) error {
	const advice = "stop that one, or choose another with --data-dir"
	pid, _ := holderOf(f)
	if host := hostOf(dir); host != s.host && (host != "" || s.network) {
		return fmt.Errorf(
			"data directory %s is %w (process %d %w %q): %s; the lock of a killed peer expires within a minute",
			dir, startup.ErrInUse, pid, errOtherHost, host, advice)
	}
	return fmt.Errorf("data directory %s is %w (process %d): %s", dir, startup.ErrInUse, pid, advice)
}

// touch keeps the lock file fresh until ctx ends.
func (l *dataLock) touch(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case now := <-time.After(touchEvery):
			_ = os.Chtimes(l.file.Name(), now, now) // the next try may do
		}
	}
}

// release lets another peer have the directory at once. It does nothing for nil.
func (l *dataLock) release() {
	if l == nil {
		return
	}
	l.stop()
	l.touching.Wait()
	_ = l.file.Truncate(0)
	_ = l.file.Close()
}
