package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raygo/raygo/cmd/raygo/internal/cli"
	"github.com/raygo/raygo/cmd/raygo/internal/demo"
	"github.com/raygo/raygo/internal/testmode"
	"github.com/raygo/raygo/sdk/p2p"
)

// home gives the test a runtime directory and a place for temporary files of
// its own, short enough for a socket's path.
func home(t *testing.T) string {
	t.Helper()
	testmode.NeedsPeer(t)
	dir, err := os.MkdirTemp("", "rg")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	t.Setenv("XDG_RUNTIME_DIR", dir)
	t.Setenv("XDG_DATA_HOME", filepath.Join(dir, "data"))
	t.Setenv("RAYGO_ADDRESS", "")
	t.Setenv("TMPDIR", filepath.Join(dir, "tmp"))
	if err := os.Mkdir(filepath.Join(dir, "tmp"), 0o700); err != nil {
		t.Fatal(err)
	}
	return dir
}

// servingPeer is a real peer in this process, found by $RAYGO_ADDRESS.
func servingPeer(t *testing.T) *p2p.Peer {
	t.Helper()
	home(t)
	p, err := p2p.Start(t.Context(), p2p.Config{
		NumCPUs: 2, ObjectStoreMemory: 64 << 20, HTTP: "127.0.0.1:0",
		Listen: []string{"/ip4/127.0.0.1/tcp/0"}, // others could join it: what it cannot run waits
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Stop(); err != nil {
			t.Errorf("stop the peer: %v", err)
		}
	})
	t.Setenv("RAYGO_ADDRESS", p.Address())
	return p
}

// goSource writes n small Go files; err is in each three times as an
// identifier and once in a comment.
func goSource(t *testing.T, n int) string {
	t.Helper()
	dir := t.TempDir()
	for i := range n {
		text := fmt.Sprintf("package p // no err\n\nvar err, _ = err, err + %d\n", i)
		if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("f%d.go", i)), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func demoJSON(t *testing.T, dir string) demo.Result {
	t.Helper()
	code, out, errOut := try(t, "demo", dir, "--top", "2", "--format", "json")
	if code != cli.ExitDone {
		t.Fatalf("exit code %d: %s", code, errOut)
	}
	var r demo.Result
	if err := json.Unmarshal([]byte(out), &r); err != nil {
		t.Fatalf("%v in %s", err, out)
	}
	return r
}

// behaviour 239
func TestDemoWithPeersOfItsOwnLeavesNothing(t *testing.T) {
	source := goSource(t, 5)
	dir := home(t)
	r := demoJSON(t, source)
	if r.Totals.Files != 5 || r.Totals.Lines != 15 || len(r.Top) != 2 ||
		r.Top[0] != (demo.Entry{Word: "err", Count: 15}) || r.Word.Count != 20 {
		t.Errorf("the result is %+v", r)
	}
	if l := r.Locality; l.Tasks != 2 || l.Moved != int64(l.Tasks-l.Beside)*r.Put {
		t.Errorf("one batch of %d bytes was read twice: %+v", r.Put, l)
	}
	tasks := 0
	for _, p := range r.Peers {
		tasks += p.Tasks
	}
	if len(r.Peers) != 3 || tasks != r.Tasks || !r.Peers[0].Driver {
		t.Errorf("%d tasks by peers %+v", r.Tasks, r.Peers)
	}
	if left, _ := os.ReadDir(filepath.Join(dir, "tmp")); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
}

func TestDemoOnANamedFolderThatIsNone(t *testing.T) {
	home(t)
	code, _, errOut := try(t, "demo", "/nowhere")
	if code != cli.ExitUsage || !strings.Contains(errOut, "raygo demo FOLDER") {
		t.Errorf("exit code %d: %s", code, errOut)
	}
	t.Setenv("GOROOT", t.TempDir())
	code, _, errOut = try(t, "demo")
	if code != cli.ExitUsage || !strings.Contains(errOut, "$GOROOT is") || !strings.Contains(errOut,
		"raygo demo FOLDER") {
		t.Errorf("exit code %d: %s", code, errOut)
	}
}
