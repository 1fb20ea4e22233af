package raygo_test

import (
	"context"
	"errors"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

var (
	untilTold = raygo.Func2(untilToldFn)
	ticking   = raygo.Gen1(tickingFn)
	lateChild = raygo.Func2(lateChildFn)
	ownChild  = raygo.Func1(ownChildFn, raygo.Timeout(time.Minute))
)

// untilToldFn makes a file, and renames it if its context ends before a while is over.
func untilToldFn(ctx context.Context, path string, d time.Duration) (string, error) {
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return "", err
	}
	select {
	case <-ctx.Done():
		return "", os.Rename(path, path+".told")
	case <-time.After(d):
		return "finished", nil
	}
}

func tickingFn(ctx context.Context, path string) iter.Seq2[int, error] {
	return func(yield func(int, error) bool) {
		for i := 0; ctx.Err() == nil && yield(i, nil); i++ {
			time.Sleep(time.Millisecond)
		}
		_ = os.WriteFile(path, nil, 0o600)
	}
}

// lateChildFn returns the ref of a call whose context ends with the function, by a
// deferred cancel, or of one that was detached from it.
func lateChildFn(ctx context.Context, path string, free bool) (raygo.Ref[string], error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if free {
		return untilTold.Remote(context.WithoutCancel(ctx), path, 300*time.Millisecond), nil
	}
	return untilTold.Remote(ctx, path, time.Minute), nil
}

// mark is the key of a value that makes another context of one.
type mark struct{}

// ownChildFn returns the ref of a call with the task's own context.
func ownChildFn(ctx context.Context, path string) (raygo.Ref[string], error) {
	return untilTold.Remote(context.WithValue(ctx, mark{}, 1), path, 300*time.Millisecond), nil
}

func awaitFile(t *testing.T, path string) {
	t.Helper()
	for end := time.Now().Add(30 * time.Second); ; time.Sleep(time.Millisecond) {
		if _, err := os.Stat(path); err == nil {
			return
		} else if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}

// A call ends with the context that it was made with, running or not, and says why.
func TestCallsEndWithTheirContext(t *testing.T) {
	dir := t.TempDir()
	never := raygo.Resource("that nobody has", 1)
	why := errors.New("the client went away")
	c, cancel := context.WithCancelCause(ctx)
	runs := untilTold.Options(raygo.NumCPUs(0)).Remote(c, filepath.Join(dir, "runs"), time.Minute)
	waits := untilTold.Options(never).Remote(context.WithValue(c, mark{}, 1), "waits", 0)
	free := untilTold.Remote(context.WithoutCancel(c), filepath.Join(dir, "free"), 300*time.Millisecond)
	items := ticking.Remote(c, filepath.Join(dir, "items"))
	if _, err := raygo.Get(ctx, items.Take(1)[0]); err != nil {
		t.Fatal(err)
	}
	awaitFile(t, filepath.Join(dir, "runs"))
	cancel(why)
	awaitFile(t, filepath.Join(dir, "runs.told"))
	awaitFile(t, filepath.Join(dir, "items"))
	for _, r := range []raygo.Ref[string]{runs, waits, untilTold.Remote(c, filepath.Join(dir, "late"), 0)} {
		_, err := raygo.Get(ctx, r)
		if !errors.Is(err, raygo.ErrTaskCancelled) || !errors.Is(err, context.Canceled) ||
			!strings.Contains(err.Error(), why.Error()) {
			t.Errorf("the error of a call whose context ended: %v", err)
		}
	}
	if v, err := raygo.Get(ctx, free); err != nil || v != "finished" {
		t.Errorf("a call without the end of the context: %q, %v", v, err)
	}
	if _, err := os.Stat(filepath.Join(dir, "late")); err == nil {
		t.Error("a call ran whose context had ended before")
	}

	short, stop := context.WithTimeout(ctx, time.Millisecond)
	defer stop()
	_, err := raygo.Get(ctx, untilTold.Options(never).Remote(short, "short", 0))
	if !errors.Is(err, raygo.ErrTaskCancelled) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("the error of a call whose time was up: %v", err)
	}
}

// What a task submitted lives on when it returns, unless it ended the context itself.
func TestCallsOutliveTheTaskThatMadeThem(t *testing.T) {
	dir := t.TempDir()
	get := func(outer raygo.Ref[raygo.Ref[string]]) (string, error) {
		t.Helper()
		inner, err := raygo.Get(ctx, outer)
		if err != nil {
			t.Fatal(err)
		}
		return raygo.Get(ctx, inner)
	}
	if v, err := get(ownChild.Remote(ctx, filepath.Join(dir, "own"))); err != nil || v != "finished" {
		t.Errorf("with the task's own context: %q, %v", v, err)
	}
	if v, err := get(lateChild.Remote(ctx, filepath.Join(dir, "free"), true)); err != nil || v != "finished" {
		t.Errorf("detached from a context that was cancelled: %q, %v", v, err)
	}
	v, err := get(lateChild.Remote(ctx, filepath.Join(dir, "late"), false))
	if !errors.Is(err, raygo.ErrTaskCancelled) {
		t.Errorf("with a context that was cancelled: %q, %v", v, err)
	}
}
