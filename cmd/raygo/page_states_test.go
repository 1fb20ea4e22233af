//go:build slow

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/browsertest"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

var (
	largeTask = raygo.Func1(largeUnless)
	napTask   = raygo.Func1(napFor)
)

// largeUnless returns a result that stays in its peer's store, or panics.
func largeUnless(_ context.Context, fails bool) ([]byte, error) {
	if fails {
		panic("a bad input")
	}
	return make([]byte, 2<<20), nil
}

func napFor(_ context.Context, d time.Duration) (int, error) {
	time.Sleep(d)
	return 0, nil
}

// watched is a cluster, the job of a program in it, and a browser with its dashboard.
type watched struct {
	*browsertest.Page
	t   *testing.T
	c   *peertest.Processes
	ctx context.Context
	job string
}

// watch starts the program at the peer with the index owner, and the dashboard at the first.
func watch(t *testing.T, peers, owner int) *watched {
	t.Helper()
	c := peertest.Cluster(t, peers, peertest.Options{Args: []string{"--http", "127.0.0.1:0"}})
	t.Setenv("XDG_RUNTIME_DIR", c.Dir())
	w := &watched{t: t, c: c, ctx: c.Peer(owner).Driver(raygo.LogToDriver(false))}
	w.job = raygo.Info(w.ctx).JobID
	w.Page = browsertest.Open(t, openPage(t, "--address", "unix://"+c.Peer(0).Ready.Socket))
	return w
}

func (w *watched) show(view string) {
	w.t.Helper()
	browsertest.Value[string](w.Page, `location.hash = "`+view+`"`)
}

// reads waits until the elements of a selector have these texts.
func (w *watched) reads(selector string, texts ...string) {
	w.t.Helper()
	w.Wait(`[...document.querySelectorAll(` + quoted(w.t, selector) + `)]` +
		`.map((e) => e.innerText.replace(/\s+/g, " ").trim()).join("|") === ` + quoted(w.t, strings.Join(texts, "|")))
}

func (w *watched) says(text string) {
	w.t.Helper()
	w.Wait(`document.body.innerText.replace(/\s+/g, " ").includes(` + quoted(w.t, text) + `)`)
}

func (w *watched) search(text string) {
	w.t.Helper()
	w.show("#/tasks")
	w.Wait(`document.querySelector("main .find input") && !document.querySelector(".token")`)
	browsertest.Value[bool](w.Page, `document.querySelector(".find input").value = `+quoted(w.t, text)+
		`; document.querySelector(".find").requestSubmit(); true`)
}

func (w *watched) command(answer any, args ...string) {
	w.t.Helper()
	args = append([]string{"--address", "unix://" + w.c.Peer(0).Ready.Socket}, args...)
	if answer == nil {
		(&seen{t: w.t}).command(args...)
		return
	}
	out := (&seen{t: w.t}).command(append(args, "--format", "json")...)
	if err := json.Unmarshal([]byte(out), answer); err != nil {
		w.t.Fatal(err)
	}
}

// showsEnded checks the tabs and the rows of the page's list of tasks.
func (w *watched) showsEnded(finished, failed int) {
	w.t.Helper()
	w.show("#/tasks")
	w.reads(".choice a", fmt.Sprint("All ", finished+failed), "Running 0", "Waiting 0",
		fmt.Sprint("Finished ", finished), fmt.Sprint("Failed ", failed))
	w.Wait(fmt.Sprintf(`document.querySelectorAll("tbody .state.finished").length === %d && `+
		`document.querySelectorAll("tbody .state.failed").length === %d && `+
		`document.querySelectorAll("tbody tr").length === %d`, finished, failed, finished+failed))
}

// commandsCount checks raygo summary and raygo list.
func (w *watched) commandsCount(finished, failed int) {
	w.t.Helper()
	var sum ipc.Summary
	var list ipc.Rows[ipc.TaskRow]
	w.command(&sum, "summary", "tasks", w.job)
	w.command(&list, "list", "tasks", "--filter", "retried=false", "--filter", "rerun=false")
	summed, listed := map[string]int{}, map[string]int{}
	for _, g := range sum.Groups {
		for state, n := range g.States {
			summed[state] += n
		}
	}
	for i := range list.Rows {
		listed[list.Rows[i].State]++
	}
	for what, got := range map[string]map[string]int{"summary": summed, "list": listed} {
		if got["FINISHED"] != finished || got["FAILED"] != failed || sum.Total+list.Total != 2*(finished+failed) {
			w.t.Errorf("the program saw %d values and %d errors, and %s has %v", finished, failed, what, got)
		}
	}
}

// agrees checks the page, the commands, the job's row, the metrics and a report, in which it leaves the browser.
func (w *watched) agrees(finished, failed int) {
	w.t.Helper()
	w.showsEnded(finished, failed)
	w.commandsCount(finished, failed)
	var jobs ipc.Rows[ipc.JobRow]
	w.command(&jobs, "list", "jobs")
	if j := jobs.Rows[0]; j.Finished != finished || j.Failed != failed || j.Tasks != finished+failed {
		w.t.Errorf("the job has %d tasks, %d finished and %d failed", j.Tasks, j.Finished, j.Failed)
	}
	metrics := strings.Split(w.c.Peer(0).Metrics(), "\n")
	for state, n := range map[string]int{"finished": finished, "failed": failed} {
		end := fmt.Sprintf("%q} %d", state, n)
		if !slices.ContainsFunc(metrics, func(line string) bool {
			return strings.HasPrefix(line, "raygo_job_tasks{") && strings.HasSuffix(line, end)
		}) {
			w.t.Errorf("the metrics do not have %d %s tasks", n, state)
		}
	}
	file := filepath.Join(w.t.TempDir(), "report.html")
	w.command(nil, "report", w.job, "-o", file)
	w.Go("file://" + file)
	w.showsEnded(finished, failed)
}

// outcomes counts what a program gets.
func outcomes[T any](ctx context.Context, refs []raygo.Ref[T]) (values, errs int) {
	for _, ref := range refs {
		if _, err := raygo.Get(ctx, ref); err != nil {
			errs++
		}
	}
	return len(refs) - errs, errs
}

func TestThePageTellsRerunsFromFailures(t *testing.T) {
	testmode.OnlyLong(t)
	w := watch(t, 3, 0)
	var refs []raygo.Ref[[]byte]
	for i := range 6 {
		refs = append(refs, largeTask.Options(peertest.On(w.c.IDs()[1+i%2])).Remote(w.ctx, i == 0))
	}
	w.showsEnded(5, 1)
	w.show("#/objects")
	w.says(refs[1].ID())
	w.c.Peer(2).Kill()
	finished, failed := outcomes(w.ctx, refs)

	w.show("#/overview")
	w.says("3 rerun")
	w.reads(".trouble:not(.retried):has(.func) .times", "1×")
	w.show("#/task/" + refs[1].ID()[:40])
	w.says("rerun for a lost result: finished")
	w.show("#/peers/" + w.c.IDs()[2])
	w.reads("header .alive.some", "2 of 3 peers")
	if browsertest.Value[bool](w.Page, `document.body.innerText.includes("process 0")`) {
		t.Error("a dead peer has process 0")
	}
	w.command(nil, "recover", w.c.IDs()[2])
	w.reads("header .alive:not(.some)", "2 peers")
	w.agrees(finished, failed)
}

// troubled submits tasks that fail once, always, and for an argument.
func troubled(ctx context.Context, at raygo.Option) []raygo.Ref[int] {
	bad := panicTask.Options(at, raygo.RetryExceptions(true), raygo.MaxRetries(2)).Remote(ctx, 3)
	return []raygo.Ref[int]{onceTask.Options(at).Remote(ctx, "not yet"), bad}
}

func TestThePageTellsRetriesFromFailures(t *testing.T) {
	testmode.OnlyLong(t)
	w := watch(t, 3, 0)
	gate := filepath.Join(t.TempDir(), "go")
	refs := troubled(w.ctx, peertest.On(w.c.IDs()[1]))
	for range 2 {
		refs = append(refs, numberTask.RemoteArgs(w.ctx, refs[len(refs)-1]))
	}
	held := holdTask.Options(peertest.On(w.c.IDs()[2])).Remote(w.ctx, gate)
	w.show("#/tasks")
	w.reads(".choice a", "All 5", "Running 1", "Waiting 0", "Finished 1", "Failed 3")
	w.c.Peer(2).Kill()
	w.show("#/tasks?filter=error_type=PEER_DIED&filter=retried=true")
	w.says("failed, retried")
	w.show("#/tasks")
	w.reads(".choice a", "All 5", "Running 1", "Waiting 0", "Finished 1", "Failed 3")
	if err := os.WriteFile(gate, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	finished, failed := outcomes(w.ctx, append(refs, held))

	w.show("#/overview")
	w.says("2 of the failed never ran")
	w.says("4 retried")
	var dependents ipc.Rows[ipc.TaskRow]
	w.command(&dependents, "list", "tasks", "--filter", "cause_task_id="+refs[1].ID()[:40])
	if dependents.Total != 2 {
		t.Errorf("%d tasks name the one that really failed", dependents.Total)
	}
	w.agrees(finished, failed)
}

func TestExecutorsTellRetriesFromFailuresWithoutTheOwner(t *testing.T) {
	w := watch(t, 3, 2)
	finished, failed := outcomes(w.ctx, troubled(w.ctx, peertest.On(w.c.IDs()[1])))
	w.showsEnded(finished, failed)
	var sum ipc.Summary
	w.c.Bridge().Ask(&ipc.Query{Op: ipc.QuerySummary, ID: "tasks"}, &sum)
	if sum.Total != finished+failed {
		t.Errorf("a client counts %+v", sum.Groups)
	}
	w.c.Peer(2).Kill()
	var retried ipc.Rows[ipc.TaskRow]
	for end := time.Now().Add(time.Minute); len(retried.Rows) == 0 || !retried.Rows[0].IsCopy; pause(t.Context()) {
		if time.Now().After(end) {
			t.Fatalf("the executors do not answer with their own records: %+v", retried)
		}
		retried = ipc.Rows[ipc.TaskRow]{}
		w.c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryTasks, Filters: []string{"retried=true"}}, &retried)
	}
	if retried.Total != 3 {
		t.Errorf("the executors know of these retries: %+v", retried.Rows)
	}
	w.showsEnded(finished, failed)
}

func TestPagesOfARunningJobHaveEachTaskOnce(t *testing.T) {
	testmode.OnlyLong(t)
	w := watch(t, 3, 0)
	var want, got []string
	var refs []raygo.Ref[int]
	for i := range 600 {
		nap, task := 10*time.Millisecond, napTask
		if i == 123 {
			nap, task = 3*time.Second, napTask.Options(raygo.Name("lr=0.1"))
		}
		refs = append(refs, task.Remote(w.ctx, nap))
		want = append(want, refs[i].ID()[:40])
	}
	slices.Reverse(want)
	w.show("#/tasks")
	for page := range 6 {
		w.Wait(`document.querySelector("tbody .task")?.title === "` + want[100*page] + `"`)
		w.says("100 of 600 tasks, newest first")
		got = append(got, browsertest.Value[[]string](w.Page,
			`[...document.querySelectorAll("tbody .task")].map((a) => a.title)`)...)
		browsertest.Value[bool](w.Page,
			`[...document.querySelectorAll(".pages a")].find((a) => a.innerText === "Older")?.click(); true`)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the pages have %d rows that are not the 600 tasks", len(got))
	}
	if _, errs := outcomes(w.ctx, refs); errs > 0 {
		t.Fatalf("%d tasks have failed", errs)
	}

	w.show("#/tasks")
	w.Wait(`document.querySelector("tbody .task")?.title === "` + want[0] + `"`)
	browsertest.Value[bool](w.Page,
		`[...document.querySelectorAll("th button")].find((b) => b.innerText === "Duration").click(); true`)
	w.reads("tbody tr:first-child td:nth-child(2)", "lr=0.1 raygo.napFor")
	var slowest ipc.Rows[ipc.TaskRow]
	w.command(&slowest, "list", "tasks", "--sort", "duration", "--limit", "1")
	if r := slowest.Rows[0]; r.FuncName != "lr=0.1" || r.Function != "raygo.napFor" {
		t.Errorf("the slowest task is %+v", r)
	}

	w.search("lr=0.1")
	w.reads(".choice a", "All 1", "Running 0", "Waiting 0", "Finished 1", "Failed 0")
	w.reads("tbody .task", "#124")
	peer := browsertest.Value[string](w.Page, `document.querySelector("tbody .peer").innerText`)
	var there ipc.Rows[ipc.TaskRow]
	w.command(&there, "list", "tasks", "--filter", "peer_id="+slowest.Rows[0].PeerID)
	w.search(peer)
	w.reads(".choice a", fmt.Sprint("All ", there.Total), "Running 0", "Waiting 0",
		fmt.Sprint("Finished ", there.Total), "Failed 0")
	w.search("colour=red")
	w.says(`there is no column "colour"`)
	w.reads("tbody tr")
	w.show("#/jobs")
	w.says("1 job")
	for _, text := range w.Complaints() {
		if !strings.Contains(text, "status of 400") { // the browser says so of the refused filter
			t.Errorf("the page complains: %s", text)
		}
	}
}
