//go:build slow

package peertest_test

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
)

// These tests run built programs, as a user does who edits one or upgrades its peers.

// ledgerBuild builds testdata/ledger with a tag.
func ledgerBuild(t *testing.T, tag string) string {
	t.Helper()
	const pkg = "github.com/raygo/raygo/internal/rigs/peertest/testdata/ledger"
	return peertest.Build(t, runtime.GOOS+"/"+runtime.GOARCH, "build -tags "+tag, pkg)
}

// driverAt returns the command of a program at a peer. It is killed if it hangs, and when the test ends.
func driverAt(t *testing.T, p *peertest.Process, program string, args ...string) (*exec.Cmd, *bytes.Buffer) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	t.Cleanup(cancel)
	cmd, stderr := exec.CommandContext(ctx, program, args...), new(bytes.Buffer)
	cmd.Env, cmd.Stderr = append(os.Environ(), "RAYGO_ADDRESS=unix://"+p.Ready.Socket), stderr
	return cmd, stderr
}

// succeeds runs a program at a peer, and returns what it has printed.
func succeeds(t *testing.T, p *peertest.Process, program string, args ...string) (stdout, stderr string) {
	t.Helper()
	cmd, said := driverAt(t, p, program, args...)
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v: %v\n%s", args, err, said)
	}
	return strings.TrimSpace(string(out)), said.String()
}

// failsSaying runs a program at a peer, which must fail with a text.
func failsSaying(t *testing.T, text string, p *peertest.Process, program string, args ...string) {
	t.Helper()
	cmd, said := driverAt(t, p, program, args...)
	if err := cmd.Run(); err == nil || !strings.Contains(said.String(), text) {
		t.Fatalf("%v: %v, want a failure with %q:\n%s", args, err, text, said)
	}
}

// ledgerLoad is a running "ledger load", which fails if a call is lost or repeated.
type ledgerLoad struct {
	t      *testing.T
	cmd    *exec.Cmd
	stdin  io.Closer
	builds *bufio.Scanner
	stderr *bytes.Buffer
}

func startLoad(t *testing.T, p *peertest.Process, program string) *ledgerLoad {
	t.Helper()
	l := &ledgerLoad{t: t}
	l.cmd, l.stderr = driverAt(t, p, program, "load")
	l.stdin, _ = l.cmd.StdinPipe()
	stdout, _ := l.cmd.StdoutPipe()
	l.builds = bufio.NewScanner(stdout)
	if err := l.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return l
}

// isAnsweredBy waits for the next build that answers.
func (l *ledgerLoad) isAnsweredBy(want string) {
	l.t.Helper()
	if !l.builds.Scan() {
		l.t.Fatalf("the load has ended: %v\n%s", l.cmd.Wait(), l.stderr)
	}
	if got := l.builds.Text(); got != want {
		l.t.Fatalf("the %s build answers, want the %s", got, want)
	}
}

func (l *ledgerLoad) finish() {
	l.t.Helper()
	_ = l.stdin.Close()
	for l.builds.Scan() {
		l.t.Errorf("the %s build answers again", l.builds.Text())
	}
	if err := l.cmd.Wait(); err != nil {
		l.t.Fatalf("the load: %v\n%s", err, l.stderr)
	}
}

func TestAnActorMovesToANewBuildUnderLoad(t *testing.T) {
	t.Parallel()
	first, second, broken := ledgerBuild(t, "first"), ledgerBuild(t, "second"), ledgerBuild(t, "broken")
	for _, every := range []string{"0s", "1h"} {
		t.Run("a checkpoint every "+every, func(t *testing.T) {
			c := peertest.Cluster(t, 3)
			asks := func(program, want string, notices int) {
				t.Helper()
				got, said := succeeds(t, c.Peer(2), program, "ask")
				if got != want || strings.Count(said, "raygo.Upgrade moves it") != notices {
					t.Fatalf("the actor and its task are of the builds %q, want %q and %d notices:\n%s",
						got, want, notices, said)
				}
			}
			succeeds(t, c.Peer(0), first, "make", c.IDs()[1], "", every)
			asks(first, "first first", 0)
			asks(second, "first first", 1)
			load := startLoad(t, c.Peer(1), first)
			load.isAnsweredBy("first")

			failsSaying(t, "unknown format", c.Peer(2), broken, "upgrade")
			failsSaying(t, "does not read the saved field Counts", c.Peer(2), ledgerBuild(t, "renamed"), "upgrade")
			asks(first, "first first", 0)
			succeeds(t, c.Peer(2), second, "upgrade")
			load.isAnsweredBy("second")
			asks(second, "second second", 0)
			succeeds(t, c.Peer(0), second, "upgrade")
			failsSaying(t, "unknown format", c.Peer(0), broken, "upgrade")
			load.finish()

			for i := range 3 {
				c.Peer(i).Drain()
				c.Peer(i).Start()
				c.Meet()
			}
			asks(first, "second second", 1)
			failsSaying(t, "has no checkpoints", c.Peer(0), second, "forgetful")
		})
	}
}

func TestAnUpgradeSurvivesTheLossOfAPeer(t *testing.T) {
	t.Parallel()
	first, second := ledgerBuild(t, "first"), ledgerBuild(t, "second")
	for name, lost := range map[string]int{"the job's owner": 0, "the actor's peer": 1} {
		t.Run(name, func(t *testing.T) {
			c := peertest.Cluster(t, 3)
			gate := filepath.Join(t.TempDir(), "gate")
			if err := os.WriteFile(gate, nil, 0o600); err != nil {
				t.Fatal(err)
			}
			job, _ := succeeds(t, c.Peer(0), first, "make", c.IDs()[1], gate, "0s")
			c.Peer(0).FollowedOwner(job, 2)
			load := startLoad(t, c.Peer(2), first)
			load.isAnsweredBy("first")

			upgrade, said := driverAt(t, c.Peer(2), second, "upgrade")
			if err := upgrade.Start(); err != nil {
				t.Fatal(err)
			}
			peertest.Eventually(t, "the new build loads the state", func() bool {
				_, err := os.Stat(gate + ".reached")
				return err == nil
			})
			c.Peer(lost).Kill()
			if err := os.Remove(gate); err != nil {
				t.Fatal(err)
			}
			if err := upgrade.Wait(); err != nil {
				t.Fatalf("upgrade: %v\n%s", err, said)
			}
			load.isAnsweredBy("second")
			load.finish()
		})
	}
}

func TestANewBuildAttachesAndReadsKeptValues(t *testing.T) {
	t.Parallel()
	p := peertest.Cluster(t, 1).Peer(0)
	kept, _ := succeeds(t, p, ledgerBuild(t, "first"), "keep")
	job, value, _ := strings.Cut(kept, " ")
	if got, _ := succeeds(t, p, ledgerBuild(t, "second"), "read", job, value); got != "7 first" {
		t.Errorf("the second build reads %q", got)
	}
}

func TestTheManualsServiceAnswersThroughARollingRestart(t *testing.T) {
	t.Parallel()
	c := peertest.Cluster(t, 3)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := listener.Addr().String()
	_ = listener.Close()
	program := peertest.Program(t, "sdk/examples/pool")
	service, said := driverAt(t, c.Peer(1), program, "-listen", address, "-actors", "3")
	if err := service.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = service.Process.Kill()
		_ = service.Wait()
		t.Logf("the service has said:\n%s", said)
	}()
	url := "http://" + address + "/prime/1000"
	peertest.Eventually(t, "the service answers", func() bool { return askForPrime(url) == nil })

	var answers atomic.Int64
	ctx, stop := context.WithCancel(t.Context())
	asking := make(chan struct{})
	defer func() { stop(); <-asking }()
	go func() {
		defer close(asking)
		for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
			if err := askForPrime(url); err != nil {
				t.Errorf("after %d answers: %v", answers.Load(), err)
				return
			}
			answers.Add(1)
		}
	}()
	for i := range 3 {
		c.Peer(i).Drain()
		c.Peer(i).Start()
		c.Meet()
		before := answers.Load()
		peertest.Eventually(t, "further answers", func() bool { return t.Failed() || answers.Load() > before+20 })
	}
}

func askForPrime(url string) error {
	response, err := http.Get(url)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err == nil && string(body) != "prime 1000 is 7919\n" {
		err = fmt.Errorf("%s: %s", response.Status, body)
	}
	return err
}

func TestTheFlagsOfAProgramCountForItsCachedCalls(t *testing.T) {
	t.Parallel()
	p, program := peertest.Cluster(t, 1).Peer(0), ledgerBuild(t, "first")
	for _, run := range []struct{ flag, notice string }{
		{"-rate=2", ""}, {"-rate=3", "a change in the program's flags"}, {"-rate=2", "reused 1 call"},
	} {
		got, said := succeeds(t, p, program, "cached", run.flag)
		if got != run.flag || !strings.Contains(said, run.notice) {
			t.Errorf("with %s, got %q, and want the notice %q:\n%s", run.flag, got, run.notice, said)
		}
	}
}

func TestAnotherBuildReusesCachedResultsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	p := peertest.Cluster(t, 1).Peer(0)
	for flag, notice := range map[string]string{"-plain": "a change in the executable", "-across-builds": "reused 1"} {
		succeeds(t, p, ledgerBuild(t, "first"), "cached", flag)
		if _, said := succeeds(t, p, ledgerBuild(t, "second"), "cached", flag); !strings.Contains(said, notice) {
			t.Errorf("with %s, want the notice %q:\n%s", flag, notice, said)
		}
	}
}
