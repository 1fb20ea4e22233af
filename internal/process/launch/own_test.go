//go:build linux && !portable

package launch

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/process/launch/cell"
)

func said(t *testing.T, p *Process) string {
	t.Helper()
	b, err := io.ReadAll(p.Conn())
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(b))
}

// openDir makes a directory that every user can write to.
func openDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "open")
	if err := errors.Join(err, os.Chmod(dir, 0o777)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func withoutNamespaces(l *Launcher) { l.report.Namespaces = false }

func TestTheTierOfAnOwnJob(t *testing.T) {
	root := Report{Tier: TierUser, Namespaces: true, LandlockABI: 6}
	container := Report{Tier: TierUser, LandlockABI: 6}
	oldContainer := Report{Tier: TierUser, LandlockABI: 4}
	ubuntu := Report{Tier: TierLandlock, LandlockABI: 6}
	for _, c := range []struct {
		machine     Report
		least, want Tier
	}{
		{root, "", TierNamespaces},
		{root, TierLandlock, TierNamespaces},
		{root, TierUser, TierUser},
		{container, "", TierProcessGroup},
		{container, TierLandlock, TierLandlock},
		{container, TierNamespaces, TierUser},
		{oldContainer, TierLandlock, TierUser},
		{ubuntu, "", TierProcessGroup},
		{ubuntu, TierUser, TierLandlock},
	} {
		if got := c.machine.ForOwn(c.least); got != c.want {
			t.Errorf("on %+v, at least %q: %s, want %s", c.machine, c.least, got, c.want)
		}
	}
}

// An own job writes where its user can: beside a hidden directory, and as root for other users too.
func TestAnOwnJobHasItsUsersFiles(t *testing.T) {
	for name, change := range map[string]func(*Launcher){"as it is": func(*Launcher) {}, "bare": withoutNamespaces} {
		t.Run(name, func(t *testing.T) {
			keys, key, _ := hidden(t)
			theirs := t.TempDir()
			if os.Getuid() == 0 {
				if err := os.Chown(theirs, 12345, 12345); err != nil {
					t.Fatal(err)
				}
			}
			l := running(t, Config{Hide: []string{keys}}, change)
			own := Spec{Own: true, Dir: theirs}
			if got := said(t, start(t, l, own, "write", "here", keys+"/../new")); got != "<nil>\n<nil>" {
				t.Errorf("writing gives %q", got)
			}
			if got := said(t, start(t, l, own, "cat", key)); got != fmt.Sprint(!l.report.Namespaces) {
				t.Errorf("it can read the key: %s", got)
			}
		})
	}
}

func TestOnlyAnOwnJobSharesTheMachinesIPC(t *testing.T) {
	dir, err := os.MkdirTemp("/dev/shm", "shared")
	if err != nil {
		t.Skip(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	block, key := dir+"/block", dir+"/key"
	ours, _ := os.Readlink("/proc/self/ns/ipc")
	socket, err := net.Listen("unix", "@"+dir)
	err = errors.Join(err, os.Chmod(dir, 0o755),
		os.WriteFile(block, []byte("x"), 0o644), os.WriteFile(key, []byte("x"), 0o644))
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	l := running(t, Config{Hide: []string{key}})
	if !l.report.Namespaces {
		t.Skip("this machine gives jobs no namespaces")
	}
	for name, c := range map[string]struct {
		spec            Spec
		memory, sockets bool
	}{
		"an own job":         {Spec{Own: true}, true, true},
		"one under --hide":   {Spec{Own: true, Least: TierLandlock}, true, false},
		"an isolated one":    {Spec{Own: true, Least: TierNamespaces}, false, false},
		"another user's job": {Spec{}, false, false},
	} {
		c.spec.Job = model.NewJobID()
		if got := said(t, start(t, l, c.spec, "cat", block, key)); got != fmt.Sprintf("%v\nfalse", c.memory) {
			t.Errorf("%s can read the block, and the key: %q", name, got)
		}
		namespace, connects, _ := strings.Cut(said(t, start(t, l, c.spec, "ipc", "@"+dir)), " ")
		if (namespace == ours) != c.memory {
			t.Errorf("%s is in %s, and the machine in %s", name, namespace, ours)
		}
		if l.report.LandlockABI >= cell.ScopeABI && connects != fmt.Sprint(c.sockets) {
			t.Errorf("%s reaches an abstract socket: %s", name, connects)
		}
	}
}

func TestOnlyAnOwnJobHasTheMachinesProcessIDs(t *testing.T) {
	keys, key, _ := hidden(t)
	l := running(t, Config{Hide: []string{keys}})
	if !l.report.Namespaces {
		t.Skip("this machine gives jobs no namespaces")
	}
	for name, c := range map[string]struct {
		spec   Spec
		shares bool
	}{
		"an own job":         {Spec{Own: true}, true},
		"an isolated one":    {Spec{Own: true, Least: TierNamespaces}, false},
		"another user's job": {Spec{}, false},
	} {
		c.spec.Job = model.NewJobID()
		p := start(t, l, c.spec, "wait")
		ours, _ := os.Readlink("/proc/self/ns/pid")
		its, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/pid", p.PID()))
		if err != nil || (its == ours) != c.shares {
			t.Errorf("%s is in %s, and the machine in %s: %v", name, its, ours, err)
		}
		throughPeer := fmt.Sprintf("/proc/%d/root%s", os.Getpid(), key)
		if got := said(t, start(t, l, c.spec, "cat", key, throughPeer)); got != "false\nfalse" {
			t.Errorf("%s can read the key, directly and through /proc: %q", name, got)
		}
	}
}

func TestTheDaemonsOfAnOwnJobEndWithIt(t *testing.T) {
	l := running(t, Config{})
	if !l.report.Namespaces {
		t.Skip("this machine gives jobs no namespaces")
	}
	for _, killsCell := range []bool{false, true} {
		s := Spec{Own: true, Job: model.NewJobID()}
		p := start(t, l, s, "family", "daemon")
		pids := mustFamily(t, p)
		if !killsCell {
			p.Kill()
			l.EndJob(s.Job)
		} else if err := syscall.Kill(p.sandbox.cell.PID(), syscall.SIGKILL); err != nil {
			t.Fatal(err)
		}
		for _, pid := range pids {
			gone(t, pid)
		}
	}
}

// Setuid programs, such as nvidia-modprobe and sudo, need a process that may gain privileges.
func TestATrustedJobMayGainPrivileges(t *testing.T) {
	if b, _ := os.ReadFile("/proc/self/status"); !strings.Contains(string(b), "NoNewPrivs:\t0") {
		t.Skip("this process may not gain any itself")
	}
	got := said(t, start(t, running(t, Config{}), Spec{Trusted: true}, "status"))
	if !strings.Contains(got, "NoNewPrivs:\t0") {
		t.Errorf("its status is\n%s", got)
	}
}

// Landlock's rules deny new files beside hidden paths, so only a tier that needs them gets them.
func TestTiersThatPromiseOpenFilesHaveThem(t *testing.T) {
	for tier, change := range map[Tier]func(*Launcher){
		TierUser:         withoutNamespaces,
		TierProcessGroup: func(l *Launcher) { l.report.Namespaces, l.report.Tier = false, TierProcessGroup },
	} {
		t.Run(string(tier), func(t *testing.T) {
			if why := canSwitch(); why != nil && tier == TierUser {
				t.Skip(why)
			}
			dir := openDir(t)
			if err := os.Mkdir(dir+"/keys", 0o700); err != nil {
				t.Fatal(err)
			}
			l := running(t, Config{Hide: []string{dir + "/keys"}}, change)
			if got := said(t, start(t, l, Spec{}, "write", dir+"/new", "$TMPDIR/new")); got != "<nil>\n<nil>" {
				t.Errorf("writing gives %q", got)
			}
		})
	}
}

func TestADenialNamesItsCause(t *testing.T) {
	tiers(t, func(t *testing.T, tier Tier) {
		keys, _, _ := hidden(t)
		l := running(t, Config{Hide: []string{keys}, MaxTier: tier})
		explain := func(path string) string {
			p := start(t, l, Spec{}, "write", path)
			return p.Denial(said(t, p))
		}
		p := start(t, l, Spec{}, "exit", "")
		if got := p.Denial("rename a b: invalid cross-device link"); (got != "") != tier.AtLeast(TierNamespaces) {
			t.Errorf("of a rename between mounts it says %q", got)
		}
		hides := "hides " + keys
		for path, want := range map[string]map[Tier]string{
			keys + "/new":      {TierUser: hides, TierNamespaces: hides, TierLandlock: hides},
			keys + "-new":      {TierUser: "runs this job as user", TierLandlock: "Landlock"},
			"/dev/shm/none/x":  {TierUser: "/dev/shm", TierNamespaces: "/dev/shm"},
			"$TMPDIR/none/new": {},
		} {
			got := explain(path)
			if !strings.Contains(got, want[tier]) || strings.Contains(got, "--isolation") != (want[tier] != "") {
				t.Errorf("for %s it says %q, want %q", path, got, want[tier])
			}
		}
	})
}

// The workers of a job share a TMPDIR. It takes a socket however deep it lies, and lasts as long as the job.
func TestTheTemporaryDirectoryOfAJob(t *testing.T) {
	tiers(t, func(t *testing.T, tier Tier) {
		deep := filepath.Join(openDir(t), "r\xe9sum\xe9 [1]"+strings.Repeat("x", 120))
		if err := os.Mkdir(deep, 0o755); err != nil {
			t.Fatal(err)
		}
		l := running(t, Config{MaxTier: tier, TempDir: deep})
		s := Spec{Job: model.NewJobID()}
		start(t, l, s, "write", "$TMPDIR/kept").Exit()
		env := strings.Split(said(t, start(t, l, s, "env")), "\n")
		tmp := env[slices.IndexFunc(env, func(kv string) bool { return strings.HasPrefix(kv, "TMPDIR=") })][7:]
		if real, err := filepath.EvalSymlinks(tmp + "/kept"); err != nil || !strings.HasPrefix(real, deep) {
			t.Errorf("the file of a worker that has ended is at %q: %v", real, err)
		}
		socket, err := net.Listen("unix", tmp+"/pymp-12345678/listener-12345678")
		if !errors.Is(err, os.ErrNotExist) {
			t.Errorf("a socket in a directory that is yet to be made: %v, %v", socket, err)
		}
		if tier != TierProcessGroup {
			if got := said(t, start(t, l, Spec{}, "cat", tmp+"/kept")); got != "false" {
				t.Errorf("another job can read it: %s", got)
			}
		}
		l.EndJob(s.Job)
		eventually(t, func() bool {
			_, err := os.Lstat(tmp)
			return err != nil
		})
	})
}
