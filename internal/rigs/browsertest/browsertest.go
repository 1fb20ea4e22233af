// Package browsertest owns a browser for tests of pages: headless Chromium, with axe to check
// accessibility.
package browsertest

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/input"
	"github.com/chromedp/chromedp"
)

// stepTimeout is the timeout of each step.
const stepTimeout = time.Minute

// names are the browsers to look for on PATH.
var names = []string{"chromium", "chromium-browser", "google-chrome"}

// Page is one page in a browser of its own. Console errors, warnings and uncaught exceptions fail
// the test, unless Complaints has taken them.
type Page struct {
	t   testing.TB
	ctx context.Context

	mu sync.Mutex

	// complaints are the errors and warnings that Complaints has not returned yet. mu guards them.
	complaints []string
}

// Open shows an address. The test is skipped where there is no browser.
func Open(t testing.TB, url string) *Page {
	t.Helper()
	path := ""
	for _, name := range names {
		if found, err := exec.LookPath(name); err == nil && path == "" {
			path = found
		}
	}
	if testing.Short() {
		t.Skip("-short starts no browser")
	}
	if path == "" {
		t.Skip("there is no browser on PATH: install Debian's package chromium")
	}
	options := append(slices.Clone(chromedp.DefaultExecAllocatorOptions[:]),
		chromedp.ExecPath(path), chromedp.UserDataDir(t.TempDir()),
		chromedp.NoSandbox,                 // it loads only the test's pages, and the sandbox fails in containers
		chromedp.Flag("disable-gpu", true), // or it emulates one, which is slower than none
		chromedp.WSURLReadTimeout(stepTimeout),
		chromedp.Flag("disable-quic", true), chromedp.Flag("disable-component-update", true))
	ctx, cancel := chromedp.NewExecAllocator(context.WithoutCancel(t.Context()), options...) // stopped below
	t.Cleanup(cancel)
	p := &Page{t: t}
	p.ctx, _ = chromedp.NewContext(ctx, chromedp.WithErrorf(t.Logf))
	heard := make(chan struct{})
	t.Cleanup(func() {
		if err := chromedp.Cancel(p.ctx); err != nil && !errors.Is(err, context.Canceled) {
			t.Errorf("end the browser: %v", err)
		}
		<-heard
		for _, text := range p.Complaints() {
			t.Errorf("the page complains: %s", text)
		}
	})
	if err := chromedp.Do(p.ctx); err != nil {
		close(heard)
		t.Fatalf("start %s: %v", path, err)
	}
	messages := chromedp.Console(p.ctx)
	go func() {
		defer close(heard)
		p.listen(messages)
	}()
	p.Go(url)
	return p
}

// listen keeps what the page complains of until its browser ends.
func (p *Page) listen(messages func(func(chromedp.ConsoleMessage, error) bool)) {
	for m, err := range messages {
		if err != nil {
			return
		}
		if m.Type == chromedp.ConsoleError || m.Type == chromedp.ConsoleWarning || m.IsException() {
			p.mu.Lock()
			p.complaints = append(p.complaints, fmt.Sprintf("%s (%s)", m.Text, m.URL))
			p.mu.Unlock()
		}
	}
}

// Complaints returns and clears the page's errors and warnings.
func (p *Page) Complaints() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := p.complaints
	p.complaints = nil
	return all
}

// do runs a step, or fails the test with what the page shows.
func do[T any](p *Page, what string, step chromedp.Action[T]) T {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.ctx, stepTimeout)
	defer cancel()
	v, err := chromedp.Run(ctx, step)
	if err != nil {
		shown, _ := chromedp.Run(p.ctx,
			chromedp.Evaluate[string](`location.href + "\n" + document.body?.innerText.slice(0, 2000)`))
		p.t.Fatalf("%s: %v; the page shows %s", what, err, shown)
	}
	return v
}

// Go shows another address.
func (p *Page) Go(url string) {
	p.t.Helper()
	do(p, "go to "+url, chromedp.Navigate(url))
}

// Value evaluates a JavaScript expression. It awaits a promise.
func Value[T any](p *Page, expression string) T {
	p.t.Helper()
	return do(p, expression, chromedp.Evaluate[T](expression, chromedp.EvalAwaitPromise))
}

// Wait waits until an expression in JavaScript is true.
func (p *Page) Wait(expression string) {
	p.t.Helper()
	Value[bool](p,
		`(async () => { while (!(`+expression+`)) await new Promise((next) => setTimeout(next, 30)); return true; })()`)
}

// Press sends key presses to the page. They all bear one time, however slowly a busy machine delivers them.
func (p *Page) Press(keys string) {
	p.t.Helper()
	now := input.TimeSinceEpoch(time.Now().UnixMilli()) / 1000
	stamp := func(k *input.DispatchKeyEventParams) { k.Timestamp = now }
	do(p, "press "+keys, chromedp.KeyEvent(keys, raw, stamp))
}

// raw sends a key as a real keyboard does, so that a page that handles it keeps it out of input
// fields.
func raw(k *input.DispatchKeyEventParams) {
	if k.Type == input.DispatchKeyEventTypeKeyDown {
		k.Type = input.DispatchKeyEventTypeRawKeyDown
	}
}

// Look sets the size in pixels, and whether the system's colours are dark.
func (p *Page) Look(width, height int64, dark bool) {
	p.t.Helper()
	scheme := "light"
	if dark {
		scheme = "dark"
	}
	do(p, "set the size", chromedp.EmulateViewport(width, height))
	do(p, "set the colours", func(ctx context.Context, _ *chromedp.Target) (chromedp.Void, error) {
		_, err := chromedp.Call(ctx, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{
			Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}},
		})
		return chromedp.Void{}, err
	})
}

// Picture takes a screenshot, as PNG.
func (p *Page) Picture() []byte {
	p.t.Helper()
	return do(p, "take a picture", chromedp.CaptureScreenshot())
}

//go:embed axe.min.js
var axe string

// Barriers returns the accessibility violations that axe finds on the page.
func (p *Page) Barriers() []string {
	p.t.Helper()
	if !Value[bool](p, `"axe" in window`) {
		Value[bool](p, axe+"; true")
	}
	return Value[[]string](p,
		`axe.run(document, { resultTypes: ["violations"] }).then(({ violations }) => violations.map((v) =>
		v.impact + ": " + v.help + ": " +
		v.nodes.slice(0, 5).map((n) => n.target + " " + (n.any[0]?.message ?? "")).join("; ")))`)
}
