//go:build slow

package main

import (
	"bufio"
	"bytes"
	"io"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
)

func TestRunEndsWithTheProgramsExitCode(t *testing.T) {
	dir := home(t)
	for arg, code := range map[string]int{"7": 7, "0": 0, "fail": 1} {
		c := raygoRun(t, "", arg)
		_ = c.Run()
		if c.ProcessState.ExitCode() != code {
			t.Errorf("%s: exit code %d, want %d", arg, c.ProcessState.ExitCode(), code)
		}
	}
	leavesNothing(t, dir)
}

func TestRunGivesTheProgramItsStreamsAndItsPeer(t *testing.T) {
	dir := home(t)
	c := raygoRun(t, "input", "word")
	var out, errOut bytes.Buffer
	c.Stdout, c.Stderr = &out, &errOut
	if err := c.Run(); err != nil || out.String() != "9 bytes\n" {
		t.Errorf("%v, on stdout %q, on stderr %s", err, &out, &errOut)
	}
	if !strings.Contains(errOut.String(), "a task says hello") {
		t.Errorf("the task's output is not on stderr: %s", &errOut)
	}
	leavesNothing(t, dir)
}

// Who sits at a terminal can look at a program that is over; a script goes on.
func TestRunKeepsThePageUntilItIsSeen(t *testing.T) {
	dir := home(t)
	run := func(stderr io.Writer) *exec.Cmd {
		c := exec.CommandContext(t.Context(), "raygo", "run", "--dashboard", "./testdata/prog", "7")
		c.Stderr = stderr
		return c
	}
	var output bytes.Buffer
	c := run(&output)
	_ = c.Run()
	if c.ProcessState.ExitCode() != 7 ||
		!strings.Contains(output.String(), "raygo: dashboard: http://127.0.0.1:") {
		t.Errorf("exit code %d, want 7: %s", c.ProcessState.ExitCode(), &output)
	}
	term := newTerminal(t)
	c = run(term.tty)
	c.Stdin = term.tty
	c.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Process.Kill() }()
	term.shows(t, "ended with exit code 7; the page stays until Ctrl-C: http://127.0.0.1:", 0)
	if _, err := term.control.WriteString("\x03"); err != nil {
		t.Fatal(err)
	}
	_ = c.Wait()
	if c.ProcessState.ExitCode() != 7 {
		t.Errorf("after Ctrl-C the exit code is %d, want the program's 7", c.ProcessState.ExitCode())
	}
	leavesNothing(t, dir)
}

// behaviours 231 and 239
func TestRunHandsSignalsOn(t *testing.T) {
	dir := home(t)
	c := raygoRun(t, "", "wait")
	out, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "waiting\n" {
		t.Errorf("the program said %q: %v", line, err)
	}
	_ = c.Process.Signal(syscall.SIGTERM)
	_, _ = io.Copy(io.Discard, out)
	_ = c.Wait()
	if code := c.ProcessState.ExitCode(); code != 130 {
		t.Errorf("exit code %d, want the program's 130", code)
	}
	leavesNothing(t, dir)
}

func TestRunUsesThePeerThatServes(t *testing.T) {
	p := servingPeer(t)
	c := raygoRun(t, "", "word")
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	code, out, errOut := try(t, "list", "jobs")
	if code != cli.ExitDone || !strings.Contains(out, "prog") {
		t.Errorf("the job is not on the peer %s: %s%s", p.ID(), out, errOut)
	}
}
