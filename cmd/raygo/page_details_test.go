//go:build slow

package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/rigs/browsertest"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

func TestThePageShowsObjectsOutputAndLongNames(t *testing.T) {
	testmode.OnlyLong(t)
	w := watch(t, 2, 0)
	there := peertest.On(w.c.IDs()[1])
	put, err := raygo.Put(w.ctx, make([]byte, 1<<20))
	if err != nil {
		t.Fatal(err)
	}
	fetched := largeTask.Options(there, raygo.Name(strings.Repeat("long", 50))).Remote(w.ctx, false)
	if _, err := raygo.Get(w.ctx, fetched); err != nil {
		t.Fatal(err)
	}
	w.show("#/objects")
	row := func(id string) string {
		return `[...document.querySelectorAll("tr")].find((r) => r.innerText.includes("` + id + `"))`
	}
	w.Wait(row(fetched.ID()) + `?.querySelectorAll(".holders .peer").length === 2`)
	w.Wait(row(put.ID()) + `?.querySelectorAll(".task, .func").length === 0`)

	w.Look(1280, 800, false)
	w.show("#/functions")
	w.Wait(`document.querySelector("tbody a.finished")?.getBoundingClientRect().right < 1280`)

	saying := sayTask.Remote(w.ctx, "10 %\r50 %\r90 %", filepath.Join(t.TempDir(), "go"))
	page := browsertest.Value[string](w.Page, `location.href.split("#")[0]`)
	w.Go("about:blank")
	w.Go(page + "#/task/" + saying.ID()[:40])
	w.reads(".logs", "90 %")
	w.Wait(`document.querySelector(".title .danger")`)
	browsertest.Value[bool](w.Page, `document.querySelector(".title .danger").click(); `+
		`document.querySelector("dialog[open] form .danger").click(); true`)
	w.reads(".title .state", "failed")
	w.reads("dialog[open] [role=status]", "1 task stopped.")
	browsertest.Value[bool](w.Page, `document.querySelector("dialog[open]").close(); true`)
	w.Press("\x1b")
	w.Wait(`location.hash === "#/tasks"`)

	w.show("#/stream?from=1000&to=2000")
	w.Wait(`document.querySelector("main.stream canvas")`)
	browsertest.Value[bool](w.Page, `const s = document.querySelector("header select"); s.value = "`+w.job+
		`"; s.dispatchEvent(new Event("change")); true`)
	w.Wait(`location.hash.includes("job=") && !location.hash.includes("from=1000")`)
}
