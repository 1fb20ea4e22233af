//go:build linux && !portable

package launch

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/process/launch/cell"

	"github.com/raygo/raygo/internal/model"
)

// hidden makes a directory with a key, a neighbour, and the spec to ask a worker
// for both.
func hidden(t *testing.T) (dir, key, open string) {
	t.Helper()
	dir = filepath.Join(t.TempDir(), "data", "keys")
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	key, open = filepath.Join(dir, "key"), filepath.Join(filepath.Dir(dir), "open")
	for _, f := range []string{key, open} {
		if err := os.WriteFile(f, []byte("x"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir, key, open
}

func answers(t *testing.T, p *Process) []string {
	t.Helper()
	b, err := io.ReadAll(p.Conn())
	if err != nil {
		t.Fatal(err)
	}
	return strings.Fields(string(b))
}

// What is hidden is empty for workers, whatever comes of it later; the peer sees it.
func TestHidden(t *testing.T) {
	for _, tier := range []Tier{TierNamespaces, TierLandlock} {
		t.Run(string(tier), func(t *testing.T) {
			if got := allows(t.Context(), tier); got.Tier != tier {
				t.Skipf("this machine allows only %s: %v", got.Tier, got.Missing)
			}
			dir, key, open := hidden(t)
			l := running(t, Config{Hide: []string{dir, open + "-key", filepath.Join(dir, "none")}, MaxTier: tier})
			if err := os.WriteFile(open+"-key", []byte("x"), 0o600); err != nil {
				t.Fatal(err)
			}
			got := answers(t, start(t, l, Spec{}, "cat", key, open, open+"-key"))
			if !slices.Equal(got, []string{"false", "true", "false"}) {
				t.Errorf("worker can read key, neighbour, another key: %v", got)
			}
			if got := answers(t, start(t, l, Spec{Job: model.JobID{1}, Trusted: true}, "cat", key)); !slices.Equal(got,
				[]string{"true"}) {
				t.Errorf("a trusted worker can read the key: %v", got)
			}
			if _, err := os.ReadFile(key); err != nil {
				t.Errorf("the peer itself: %v", err)
			}
			late := filepath.Join(dir, "late")
			if err := os.WriteFile(late, []byte("x"), 0o600); err != nil {
				t.Fatal(err)
			}
			if got := answers(t, start(t, l, Spec{}, "cat", late)); !slices.Equal(got, []string{"false"}) {
				t.Errorf("worker can read a key that came later: %v", got)
			}
		})
	}
}

// A program that the peer keeps is that of other jobs as well.
func TestKeptProgramsStayAsTheyAre(t *testing.T) {
	tiers(t, func(t *testing.T, max Tier) {
		if !max.AtLeast(TierNamespaces) {
			t.Skip("the tier leaves a user's programs to the user")
		}
		dir := t.TempDir()
		own := self()
		defer own.Close()
		_, path, err := own.Keep(t.Context(), dir, sum)
		if err != nil {
			t.Fatal(err)
		}
		kept, err := OpenFile(path)
		if err != nil {
			t.Fatal(err)
		}
		defer kept.Close()
		p := start(t, running(t, Config{Hide: []string{dir}, MaxTier: max}), Spec{Program: kept}, "chmod")
		if got := answers(t, p); !slices.Equal(got, []string{"false"}) {
			t.Errorf("a worker may change its program: %v", got)
		}
	})
}

// Root in a container has users to give away, and often no namespaces.
func TestUsersWithoutNamespaces(t *testing.T) {
	if why := canSwitch(); why != nil {
		t.Skip(why)
	}
	dir, key, _ := hidden(t)
	l := running(t, Config{Hide: []string{dir}}, func(l *Launcher) { l.report.Namespaces = false })
	p := start(t, l, Spec{}, "cat", key, "/proc/self/stat", fmt.Sprintf("/proc/%d/environ", os.Getpid()))
	if got := answers(t, p); !slices.Equal(got, []string{"false", "true", "false"}) {
		t.Errorf("worker can read a key, of itself, of the peer: %v", got)
	}
	q := start(t, l, Spec{}, "family", "daemon", "leave")
	pids := mustFamily(t, q)
	_, _ = q.Conn().Write([]byte("x"))
	<-q.Done()
	l.EndJob(model.JobID{})
	gone(t, pids[1])
}

func TestWorkersCannotSignalThePeer(t *testing.T) {
	tiers(t, func(t *testing.T, max Tier) {
		l := running(t, Config{MaxTier: max})
		want := fmt.Sprint(max == TierProcessGroup) // which promises nothing
		got := answers(t, start(t, l, Spec{}, "signal", fmt.Sprint(os.Getpid())))
		if !slices.Equal(got, []string{want}) {
			t.Errorf("a worker may signal the peer: %v", got)
		}
	})
}

// A peer that was started at a terminal keeps it to itself.
func TestWorkersHaveNoTerminal(t *testing.T) {
	control, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Skipf("this machine has no pseudo-terminals: %v", err)
	}
	defer control.Close()
	if err := unix.IoctlSetPointerInt(int(control.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(control.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer tty.Close()
	tiers(t, func(t *testing.T, max Tier) {
		peer := exec.Command("/proc/self/exe", "play", "terminal", string(max), t.TempDir())
		peer.Stdin, peer.SysProcAttr = tty, &syscall.SysProcAttr{Setsid: true, Setctty: true}
		if out, err := peer.Output(); err != nil || string(out) != "true false <nil>\n" {
			t.Errorf("the peer has a terminal, a worker has: %s, %v", out, err)
		}
	})
}

func TestConfigIsChecked(t *testing.T) {
	if _, err := New(Config{MaxTier: "strong"}); err == nil || !strings.Contains(err.Error(), "strong") {
		t.Error(err)
	}
	if _, err := New(Config{TempDir: "/proc/none"}); err == nil {
		t.Error("a temporary directory that cannot be is taken")
	}
	if r := Probe(t.Context()); r.Tier.rank() == 0 || (r.Tier != TierUser && len(r.Missing) == 0) {
		t.Errorf("report %+v", r)
	}
}

func sum(r io.ReaderAt, size int64) (string, error) {
	h := crc32.NewIEEE()
	_, err := io.Copy(h, io.NewSectionReader(r, 0, size))
	return fmt.Sprintf("crc-%x", h.Sum32()), err
}

func TestProgramOutlivesItsFile(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, "gone")
	own := self()
	defer own.Close()
	_, kept, err := own.Keep(t.Context(), dir, sum)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(kept, path); err != nil {
		t.Fatal(err)
	}
	driver := exec.Command(path, "play", "sleep")
	if err := driver.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = driver.Process.Kill(); _ = driver.Wait() }()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	prog, err := OpenProgram(driver.Process.Pid)
	if err != nil {
		t.Fatal(err)
	}
	if prog.Name() != path {
		t.Errorf("name %q", prog.Name())
	}
	l := running(t, Config{})
	p := start(t, l, Spec{Program: prog}, "echo")
	if b, err := bufio.NewReader(p.Conn()).Peek(5); err != nil || string(b) != "hello" {
		t.Errorf("a deleted program says %q, %v", b, err)
	}
	id, kept, err := prog.Keep(t.Context(), filepath.Join(dir, "programs"), sum)
	if err != nil {
		t.Fatal(err)
	}
	if again, same, err := prog.Keep(t.Context(), filepath.Join(dir, "programs"), sum); err != nil ||
		again != id || same != kept {
		t.Errorf("kept again: %s %s %v", again, same, err)
	}
	copied, err := OpenFile(kept)
	if err != nil {
		t.Fatal(err)
	}
	if x := start(t, l, Spec{Program: copied}, "exit", "xx").Exit(); x.Code != 2 {
		t.Errorf("the kept copy: %+v", x)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, _, err := prog.Keep(ctx, filepath.Join(dir, "other"), sum); !errors.Is(err, context.Canceled) {
		t.Errorf("keep after the end: %v", err)
	}
	if left, _ := os.ReadDir(filepath.Join(dir, "other")); len(left) != 0 {
		t.Errorf("left by a Keep that failed: %v", left)
	}
	for _, p := range []*Program{prog, copied} {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	}
}

func TestLogFilesAreBounded(t *testing.T) {
	dir := t.TempDir()
	f := &logFile{path: filepath.Join(dir, "worker-x.out"), half: 100, log: slog.Default()}
	for range 50 {
		f.write([]byte("0123456789"))
	}
	f.close()
	for _, name := range []string{f.path, f.path + ".1"} {
		if st, err := os.Stat(name); err != nil || st.Size() > 100 {
			t.Errorf("%s: %v, %v", name, st, err)
		}
	}
	for i := range 20 {
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("worker-%02d.out", i)), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, "peer.log"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	pruneLogs(dir, 5)
	left, _ := os.ReadDir(dir)
	if len(left) != 6 {
		t.Errorf("%d files are left", len(left))
	}
}

// BenchmarkColdStart is exec to first message through the launcher, beside the
// same program by os/exec with a pipe.
func BenchmarkColdStart(b *testing.B) {
	for _, tier := range Tiers {
		b.Run(string(tier), func(b *testing.B) {
			l := running(b, Config{MaxTier: tier})
			for b.Loop() {
				p := start(b, l, Spec{}, "exit", "")
				<-p.Done()
			}
		})
	}
	b.Run("bare", func(b *testing.B) {
		for b.Loop() {
			if err := exec.Command("/proc/self/exe", "play", "exit", "").Run(); err != nil {
				b.Fatal(err)
			}
		}
	})
}

// A cell is slow to start, so the one that tried the namespaces is not wasted.
func TestTheProbesCellServesTheFirstJob(t *testing.T) {
	l, err := New(Config{TempDir: t.TempDir(), MaxTier: TierNamespaces})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if !l.report.Namespaces {
		t.Skipf("this machine allows only %s: %v", l.report.Tier, l.report.Missing)
	}
	b := l.takeSpare(cell.OwnProcesses)
	if b == nil {
		t.Fatal("the probe left no cell")
	}
	c, err := b.Open(t.Context(), cell.Plan{Confined: true, User: cell.Same})
	if err != nil {
		t.Fatal(err)
	}
	c.End()
	<-c.Done()
}
