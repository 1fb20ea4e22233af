//go:build slow

package main

import (
	"bufio"
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/internal/rigs/browsertest"
)

// The way of a newcomer: the demo's page, why something waits, a peer that is killed
// while the work goes on, and a report of it.
func TestANewcomersWay(t *testing.T) {
	dir := home(t)
	ctx, stop := context.WithCancel(t.Context())
	in, notes := io.Pipe()
	code := make(chan int, 1)
	go func() {
		code <- run(ctx, []string{"demo", goSource(t, 400), "--peers", "3", "--dashboard"}, io.Discard, notes)
		_ = notes.Close()
	}()
	printed := bufio.NewScanner(in)
	hear := func(pattern string) string {
		t.Helper()
		for what := regexp.MustCompile(pattern); printed.Scan(); {
			if m := what.FindStringSubmatch(printed.Text()); m != nil {
				return m[1]
			}
		}
		t.Fatalf("the demo does not say %s", pattern)
		return ""
	}
	page := hear(`^Watch it: (\S+)$`)
	pid, err := strconv.Atoi(hear(`^  kill -9 (\d+) `))
	if err != nil {
		t.Fatal(err)
	}
	address := hear(`^  export RAYGO_ADDRESS=(\S+) `)
	rest := make(chan struct{})
	go func() {
		defer close(rest)
		_, _ = io.Copy(io.Discard, in)
	}()
	defer func() {
		stop()
		<-code // 1: it was interrupted
		<-rest
	}()

	p := browsertest.Open(t, page)
	p.Wait(`document.querySelector("main").innerText.includes("All functions")`)
	browsertest.Value[string](p, `location.hash = "#/tasks"`)
	p.Wait(`document.querySelector("main .pick.task")`)
	browsertest.Value[bool](p, `document.querySelector("main .pick.task").click(); true`)
	p.Wait(`/Why it (waits|runs there|ran there)/.test(document.querySelector("main").innerText)`)

	browsertest.Value[string](p, `location.hash = "#/jobs"`)
	const jobs = `Number(/^(\d+) jobs?$/m.exec(document.querySelector("main").innerText)?.[1] ?? 0)`
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	p.Wait(`document.querySelector(".alive").innerText.includes("2 of 3")`)
	n := browsertest.Value[int](p, jobs)
	p.Wait(jobs + ` > ` + strconv.Itoa(n+1)) // it goes on

	file := filepath.Join(dir, "run.html")
	job := browsertest.Value[string](p, `document.querySelectorAll("main .pick")[1].title`)
	if code, _, errOut := try(t, "--address", address, "report", job, "-o", file); code != cli.ExitDone {
		t.Fatalf("report: %d: %s", code, errOut)
	}
	if text, err := os.ReadFile(file); err != nil || !strings.Contains(string(text), "demo.count") {
		t.Errorf("the report does not tell of the demo: %v", err)
	}
	p.Go("about:blank") // the demo ends before the browser
	for _, complaint := range p.Complaints() {
		if !strings.Contains(complaint, "Failed to load resource") { // a task may be forgotten while its page is open
			t.Errorf("the page complains: %s", complaint)
		}
	}
}
