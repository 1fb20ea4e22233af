//go:build slow

package main

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/rigs/browsertest"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

// jobIs is whether the page's view of jobs has one of a name in a state.
func jobIs(name, state string) string {
	return `[...document.querySelectorAll("main tbody tr")].some((row) => row.querySelector(".pick").innerText === "` +
		name +
		`" && row.querySelector(".state").innerText === "` + state + `")`
}

// The page says that its peer was killed, and goes on by itself when that is started again: with
// what runs then, and with what ran before.
func TestThePageGoesOnWhenItsPeerIsBack(t *testing.T) {
	testmode.OnlyLong(t)
	c := peertest.Cluster(t, 2)
	other, own := c.Peer(0), c.Peer(1)
	t.Setenv("XDG_RUNTIME_DIR", c.Dir())
	begin := func(p *peertest.Process, name string) (context.Context, *raygo.Session) {
		t.Helper()
		ctx, s, err := raygo.Init(t.Context(), raygo.Address("unix://"+p.Ready.Socket), raygo.JobName(name),
			raygo.LogToDriver(false))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		return ctx, s
	}
	p := browsertest.Open(t, openPage(t, "--address", "unix://"+own.Ready.Socket))
	show := func(view string) { t.Helper(); browsertest.Value[string](p, `location.hash = "`+view+`"`) }
	browsertest.Value[string](p, `window.loaded = "once"`)
	show("#/jobs")

	ctx, before := begin(own, "before")
	for _, id := range c.IDs() {
		_, err := raygo.Get(ctx, numberTask.Options(raygo.Strategy(raygo.NodeAffinity(id, false))).Remote(ctx, 1))
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := before.Close(); err != nil {
		t.Fatal(err)
	}
	p.Wait(jobIs("before", "finished"))
	gate := filepath.Join(t.TempDir(), "go")
	ctx, _ = begin(other, "meanwhile")
	held := []raygo.Ref[int]{holdTask.Remote(ctx, gate), holdTask.Remote(ctx, gate)} // each peer has room for one
	p.Wait(jobIs("meanwhile", "running"))

	own.Kill()
	p.Wait(`document.querySelector(".problem")?.innerText.includes("reconnects automatically")`)
	own.Start()
	p.Wait(`!document.querySelector(".problem")`)

	after, _ := begin(own, "after")
	// It asks for no CPU, since the retry of a held task may have taken the only free one.
	last := sayTask.Options(raygo.NumCPUs(0)).Remote(after, "a line", gate)
	p.Wait(jobIs("before", "finished") + ` && ` + jobIs("meanwhile", "running") + ` && ` + jobIs("after", "running"))
	show("#/overview") // is of what goes on: the peers together know but a part of what ran before
	p.Wait(`document.querySelector("main [title='raygo.hold']") && document.querySelector("main [title='raygo.say']")`)
	if browsertest.Value[bool](p, `!!document.querySelector("main [title='raygo.add1']")`) {
		t.Error("the overview counts a part of a job that ended before the restart")
	}
	(&seen{t: t, gate: gate}).open()
	if _, err := raygo.GetAll(ctx, held); err != nil {
		t.Error(err)
	}
	if _, err := raygo.Get(after, last); err != nil {
		t.Error(err)
	}
	show("#/functions?job=" + before.JobID())
	p.Wait(onPage + ` === '[["raygo.add1",[0,0,2,0]]]'`)

	for _, view := range browsertest.Value[[]string](p,
		`[...document.querySelectorAll("nav a")].map((a) => a.hash.split("?")[0])`) {
		show(view)
		p.Wait(`document.querySelector("main.` + strings.TrimPrefix(view, "#/") +
			`")?.innerText.length > 60 && !document.querySelector("main").innerText.includes("Loading…")`)
		wrong := browsertest.Value[string](p, `document.querySelector("main .note.bad")?.innerText ?? ""`)
		if wrong != "" {
			t.Errorf("%s shows %s", view, wrong)
		}
	}
	if !browsertest.Value[bool](p, `window.loaded === "once"`) {
		t.Error("the page was loaded again")
	}
}
