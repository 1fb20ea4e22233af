package behaviours

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/sdk/ipc"
	"github.com/raygo/raygo/sdk/p2p"
)

// tidy begins something, and undoes it when its context ends: it makes the file of a
// name, and renames it in the end.
var tidy = raygo.Func1(tidyFn, raygo.MaxRetries(0))

func tidyFn(ctx context.Context, path string) (string, error) {
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return "", err
	}
	select {
	case <-ctx.Done():
	case <-time.After(time.Minute):
	}
	time.Sleep(100 * time.Millisecond) // the work of cleaning up
	return context.Cause(ctx).Error(), os.Rename(path, path+".tidied")
}

// tidyRole has a tidy task run at each peer that it is told of, and one wait for another.
func tidyRole() {
	opts := []raygo.InitOption{p2p.Embedded(p2p.Config{NumCPUs: 2})}
	raygo.Main(func(ctx context.Context) error {
		dir := os.Getenv("BEHAVIOURS_DIR")
		free := context.WithoutCancel(ctx) // it is the end of the job that ends them
		var refs []raygo.Ref[string]
		for i, id := range append(strings.Fields(os.Getenv("BEHAVIOURS_PEERS")), "") {
			strategy := raygo.Strategy(raygo.Default())
			if id != "" {
				strategy = peertest.On(id)
			}
			path := filepath.Join(dir, string(rune('a'+i)))
			refs = append(refs, tidy.Options(strategy).Remote(free, path))
			if err := awaitPath(ctx, path); err != nil {
				return err
			}
		}
		if _, err := os.Stdout.WriteString("ready\n"); err != nil || os.Getenv("BEHAVIOURS_RETURN") != "" {
			return err
		}
		_, err := raygo.GetAll(ctx, refs)
		return err
	}, opts...)
}

var slowTidy = raygo.Func1(slowTidyFn, raygo.MaxRetries(0))

// slowTidyFn is like tidyFn, but cleaning up lasts until the file path.go is there.
func slowTidyFn(ctx context.Context, path string) (bool, error) {
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return false, err
	}
	<-ctx.Done()
	if err := awaitPath(context.WithoutCancel(ctx), path+".go"); err != nil {
		return false, err
	}
	return true, os.Rename(path, path+".tidied")
}

// A task with a long CleanupTime still cleans up after the tasks of two later jobs were killed: one
// had no time, and one the default. Those two share a CPU, which is free only after each kill.
func TestCleanupTimeSaysWhenTasksAreKilled(t *testing.T) {
	p := peertest.Cluster(t, 1, peertest.Options{CPUs: 2}).Peer(0)
	dir := t.TempDir()
	endJob := func(name string, opts ...raygo.InitOption) string {
		ctx, s := p.Session(t, opts...)
		path := filepath.Join(dir, name)
		slowTidy.Remote(context.WithoutCancel(ctx), path)
		eventually(t, name+": its task runs", func() bool { return fileExists(path) })
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		return path
	}
	long := endJob("long", raygo.CleanupTime(ipc.MaxCleanup))
	endJob("none", raygo.CleanupTime(0))
	endJob("default")
	ctx, _ := p.Session(t)
	peertest.Await(ctx, t, square.Remote(ctx, 2))
	if err := os.WriteFile(long+".go", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the task with more time cleans up", func() bool { return fileExists(long + ".tidied") })

	for _, d := range []time.Duration{-1, ipc.MaxCleanup + 1} {
		_, _, err := raygo.Init(t.Context(), raygo.CleanupTime(d))
		if err == nil || !strings.Contains(err.Error(), "want 0 to 1m") {
			t.Errorf("CleanupTime(%s): %v", d, err)
		}
	}
}
