//go:build slow

package dashboard_test

import (
	"flag"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/dashboard"
	"github.com/raygo/raygo/internal/rigs/browsertest"
)

// serve serves the page of a made-up cluster until the test ends.
func serve(t *testing.T, scenario string) (string, *fake) {
	t.Helper()
	source, err := newFake(scenario, 2*time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewServer(dashboard.New(source, dashboard.Options{Version: "0.9.0", CanCancel: true}))
	t.Cleanup(func() {
		s.CloseClientConnections() // pages listen until then
		s.Close()
	})
	return s.URL + "/", source
}

// shown is true once the view has more to show than that it asks.
const shown = `document.querySelector("main").innerText.length > 60 && ` +
	`!document.querySelector("main").innerText.includes("Loading…")`

// Each view is there, complains of nothing, keeps nobody out, and fits on a phone.
func TestViewsInABrowser(t *testing.T) {
	t.Parallel()
	for _, scenario := range []string{"empty", "broken"} {
		t.Run(scenario, func(t *testing.T) {
			url, source := serve(t, scenario)
			p := browsertest.Open(t, url)
			p.Wait(shown)
			if scenario == "broken" {
				p.Wait(`document.querySelector("main").innerText.includes("membership ends on 2030-01-02 <b>")`)
			}
			views := browsertest.Value[[]string](p, `[...document.querySelectorAll("nav a")].map((a) => a.hash)`)
			if len(views) < 8 {
				t.Errorf("there are tabs for %v", views)
			}
			views = append(views, "#/peers/"+source.peers[0].PeerID)
			if len(source.runs) > 0 {
				views = append(views, "#/task/"+source.taskID(&source.runs[0]).String(),
					"#/actors/"+source.memberID(2), "#/groups/"+source.memberID(9))
			}
			for i, view := range views {
				p.Look(1440, 900, i%2 == 1)
				browsertest.Value[string](p, `location.hash = "`+view+`"`)
				p.Wait(shown)
				text := browsertest.Value[string](p, `document.querySelector("main").innerText`)
				if strings.Contains(text, "This view crashed") || strings.Contains(text, "undefined") ||
					strings.Contains(text, "NaN") {
					t.Errorf("%s shows %s", view, text)
				}
				for _, barrier := range p.Barriers() {
					t.Errorf("%s keeps people out: %s", view, barrier)
				}
				p.Look(390, 844, i%2 == 0)
				if wide := browsertest.Value[int](p, `document.documentElement.scrollWidth`); wide > 390 {
					t.Errorf("%s is %d pixels wide on a phone of 390", view, wide)
				}
			}
			if title := browsertest.Value[string](p, `document.title`); strings.Contains(title, "owned") {
				t.Errorf("text of a task ran in the page: its title is %s", title)
			}
		})
	}
}

// Figures move while work runs, keys lead everywhere, and what is sought is found.
func TestAReadersWay(t *testing.T) {
	url, _ := serve(t, "three")
	p := browsertest.Open(t, url)
	p.Wait(`document.querySelector(".figures")`)
	before := browsertest.Value[string](p, `window.before = document.querySelector(".figures").innerText`)
	p.Wait(`document.querySelector(".figures").innerText !== before`)
	if before == "" {
		t.Error("there were no figures")
	}

	p.Press("gf")
	p.Wait(`location.hash === "#/functions" && document.querySelectorAll("main .pick").length > 3`)
	p.Press("gt")
	p.Wait(`location.hash === "#/tasks" && document.querySelectorAll("main .pick").length === 100`)
	p.Press("/merge\r")
	p.Wait(`location.hash === "#/tasks?func=main.merge"`)
	p.Wait(`[...document.querySelectorAll("tbody .func")].every((f) => f.title === "main.merge")`)
	p.Press("jj\r")
	p.Wait(`location.hash.startsWith("#/task/") && document.querySelector("main .logs")`)
	p.Press("gt")
	p.Wait(`location.hash === "#/tasks" && document.querySelector("main .find input")`)
	p.Press("/#900\r") // one job has so many tasks
	p.Wait(`location.hash.startsWith("#/task/") && document.querySelector("main h2")?.innerText.includes("#900")`)
	p.Press("?")
	p.Wait(`document.querySelector("dialog[open]").innerText.includes("next and previous row")`)
}

// What the page works out itself: the short forms of names, and colours.
func TestWhatThePageWorksOut(t *testing.T) {
	url, _ := serve(t, "empty")
	p := browsertest.Open(t, url)
	p.Wait(shown)
	for name, want := range map[string]string{"main.merge": "merge", "lr=0.01": "lr=0.01", "rate 0.5": "rate 0.5"} {
		got := browsertest.Value[string](p, `import("./page/labels.js").then((m) => m.brief("`+name+`"))`)
		if got != want {
			t.Errorf("%s is shortened to %s", name, got)
		}
	}
	hues := browsertest.Value[[][]int](p, `import("./page/colors.js").then(({ hue, meet }) => {
		const names = ["child", "use", "load", "price", "render", "slow", "crash", "total"];
		return [names, names.toReversed()].map((some) => {
			meet(some.map((name) => ({ func_name: name, job_id: "1" })));
			return names.map(hue);
		});
	})`)
	if !slices.Equal(hues[0], hues[1]) || len(slices.Compact(slices.Sorted(slices.Values(hues[0])))) != 8 {
		t.Errorf("eight functions have the colours %v, and those when they come in another order", hues)
	}
}

var pictures = flag.String("pictures", "", "write the pictures of README.md and the manual to this `FOLDER`")

// TestPictures makes them anew:
//
//	go test -tags slow ./internal/dashboard -run TestPictures -pictures ../../docs/cluster
func TestPictures(t *testing.T) {
	if *pictures == "" {
		t.Skip("this writes the pictures of the documents, and needs -pictures FOLDER")
	}
	for _, c := range []struct {
		name, scenario, ready string
		height                int64
		dark                  bool
	}{
		{"overview", "sixty", `.minute canvas`, 800, false},
		{"stream", "three", `.names button`, 640, true},
	} {
		url, _ := serve(t, c.scenario)
		p := browsertest.Open(t, url+"#/"+c.name)
		p.Look(1280, c.height, c.dark)
		p.Wait(`document.querySelector("` + c.ready + `")`)
		browsertest.Value[bool](p, `new Promise((seen) => setTimeout(seen, 3000, true))`) // what came last is drawn
		picture := p.Picture()
		if len(picture) > 200<<10 {
			t.Errorf("the picture %s has %d kB, and a document has room for 200", c.name, len(picture)>>10)
		}
		//nolint:gosec // it is to be read by all
		if err := os.WriteFile(filepath.Join(*pictures, "page-"+c.name+".png"), picture, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// A page whose peer is away says so, and goes on when it is back.
func TestThePageOutlivesItsPeer(t *testing.T) {
	t.Parallel()
	source, err := newFake("three", time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	h := dashboard.New(source, dashboard.Options{})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	start := func(l net.Listener) *httptest.Server {
		s := &httptest.Server{Listener: l, Config: &http.Server{Handler: h, ReadHeaderTimeout: time.Minute}}
		s.Start()
		return s
	}
	s := start(l)
	t.Cleanup(func() { // runs after the browser has ended, which would complain of the cut
		s.CloseClientConnections()
		s.Close()
	})
	p := browsertest.Open(t, s.URL+"/")
	p.Wait(shown)
	s.CloseClientConnections()
	s.Close()
	p.Wait(`document.querySelector(".problem")?.innerText.includes("reconnects automatically")`)

	if l, err = net.Listen("tcp", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	s = start(l)
	p.Wait(`!document.querySelector(".problem")`)
	for _, text := range p.Complaints() {
		if !strings.Contains(text, "Failed to load resource") { // the browser says so of each try
			t.Errorf("the page complains: %s", text)
		}
	}
}

// The stream writes its stretch of time into the address. It once undid a click of the same moment.
func TestAViewDoesNotTakeBackWhoLeavesIt(t *testing.T) {
	url, _ := serve(t, "empty")
	p := browsertest.Open(t, url+"#/stream")
	p.Wait(shown)
	const leave = `import(new URL("route.js", document.querySelector("script[type=module]").src)).then((route) => {
		location.hash = "#/jobs";
		route.change({ from: "" });
		return location.hash;
	})`
	if at := browsertest.Value[string](p, leave); at != "#/jobs" {
		t.Errorf("the page is at %s", at)
	}
}

func TestAnUnhealthyPeerIsShownWithItsReason(t *testing.T) {
	url, source := serve(t, "broken")
	p := browsertest.Open(t, url)
	const reason = "workers do not start: write <b>/var/lib"
	for _, view := range [][2]string{
		{"#/", reason}, {"#/peers", "(unhealthy)"}, {"#/peers/" + source.peers[0].PeerID, reason},
	} {
		browsertest.Value[string](p, `location.hash = "`+view[0]+`"`)
		p.Wait(`document.querySelector("main")?.innerText.includes("` + view[1] + `")`)
	}
}
