//go:build slow

package main

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/browsertest"
	raygo "github.com/raygo/raygo/sdk"
)

// counted are the functions of `raygo summary tasks`, as the page counts their tasks: those that
// run, wait, finished and failed.
func (s *seen) counted() string {
	s.t.Helper()
	var sum ipc.Summary
	if err := json.Unmarshal([]byte(s.command("summary", "tasks", "--format", "json")), &sum); err != nil {
		s.t.Fatal(err)
	}
	var rows [][]any
	for _, g := range sum.Groups {
		n := [4]int{}
		for state, k := range g.States {
			switch {
			case strings.HasPrefix(state, "RUNNING"):
				n[0] += k
			case state == "FINISHED":
				n[2] += k
			case state == "FAILED":
				n[3] += k
			default:
				n[1] += k
			}
		}
		rows = append(rows, []any{g.FuncName, n})
	}
	slices.SortFunc(rows, func(a, b []any) int { return strings.Compare(a[0].(string), b[0].(string)) })
	text, err := json.Marshal(rows)
	if err != nil {
		s.t.Fatal(err)
	}
	return string(text)
}

// onPage are the same figures, of the page.
const onPage = `JSON.stringify([...document.querySelectorAll("main table:last-of-type tbody tr")].map((row) =>
	[row.querySelector(".func").title,
		[...row.querySelectorAll(".num")].slice(0, 4).map((cell) => Number(cell.innerText.replaceAll(",", "")))])
	.sort(([a], [b]) => (a < b ? -1 : 1)))`

// In a browser people see what the commands say, and see it move.
func TestThePageAgreesWithTheCommands(t *testing.T) {
	s := look(t)
	p := browsertest.Open(t, openPage(t))
	p.Wait(`document.querySelector("main").innerText.includes("Nothing has run yet")`)

	if _, err := raygo.Get(s.ctx, panicTask.Remote(s.ctx, 3)); err == nil {
		t.Error("the task that panics has a value")
	}
	var held []raygo.Ref[int]
	for range 5 {
		held = append(held, holdTask.Remote(s.ctx, s.gate))
	}
	wish := wishTask.Remote(s.ctx, 1)
	p.Wait(`document.querySelector("main").innerText.includes("unicorn")`)
	p.Wait(`document.querySelector("main").innerText.includes("index out of range [3]")`)

	s.untilStates("raygo.hold", map[string]int{"RUNNING": 2, "PENDING_NODE_ASSIGNMENT": 3})
	browsertest.Value[string](p, `location.hash = "#/functions"`)
	p.Wait(onPage + ` === ` + quoted(t, s.counted()))
	s.open()
	if _, err := raygo.GetAll(s.ctx, held); err != nil {
		t.Fatal(err)
	}
	s.untilStates("raygo.hold", map[string]int{"FINISHED": 5})
	p.Wait(onPage + ` === ` + quoted(t, s.counted()))

	browsertest.Value[string](p, `location.hash = "#/task/`+wish.ID()[:40]+`"`)
	p.Wait(`document.querySelector("main").innerText.includes("until a suitable peer joins")`)
	p.Wait(`document.querySelector(".title .danger")`)
	browsertest.Value[bool](p, `document.querySelector(".title .danger").click(); `+
		`document.querySelector("dialog[open] form .danger").click(); true`)
	p.Wait(`document.querySelector("dialog[open] [role=status]")?.innerText.includes("1 task will not start")`)
	if _, err := raygo.Get(s.ctx, wish); err == nil {
		t.Error("the task that was cancelled on the page has a value")
	}
}

// quoted is a text as JavaScript writes it.
func quoted(t *testing.T, text string) string {
	t.Helper()
	b, err := json.Marshal(text)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
