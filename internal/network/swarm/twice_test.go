package swarm

import (
	"context"
	"io"
	"testing"

	"github.com/raygo/raygo/objects"
)

// make has a member make an object itself, as a task does that runs again.
func (m *member) make(n uint32, b []byte) {
	m.w.t.Helper()
	d := m.store.Draft(testJob)
	if _, err := m.store.Alloc(context.Background(), d, uint64(len(b))); err != nil {
		m.w.t.Fatalf("room beside a fetch: %v", err)
	}
	if _, err := m.store.WriteUnsealed(d, b, 0); err != nil {
		m.w.t.Fatal(err)
	}
	if _, err := m.store.SealAs(d, object(n)); err != nil {
		m.w.t.Fatal(err)
	}
}

// A holder hangs, the object's task runs again where it was just being fetched, and
// whoever waited for the fetch has it.
func TestMadeHereWhileItIsFetched(t *testing.T) {
	w := newWorld(t)
	a, b := w.join("a", nil, 64<<20), w.join("b", nil, 64<<20)
	data := content(1, 3*objects.BlockSize)
	want := a.put(object(1), data)
	asked := make(chan struct{}, 8)
	a.serve = func(_ context.Context, st Stream, _ string) error { // reads, and says nothing
		asked <- struct{}{}
		_, err := io.Copy(io.Discard, st)
		return err
	}
	want.Pin = true
	done := make(chan error, 1)
	go func() {
		_, err := b.Fetch(testContext(t), want)
		done <- err
	}()
	<-asked
	eventually(t, "there is room for what is fetched", func() bool { return b.store.Usage().Writing > 0 })
	b.make(1, data)
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	b.check(object(1), data)
	if info, _ := b.store.Info(object(1)); info.Pins != 1 {
		t.Errorf("it is pinned %d times", info.Pins)
	}
	b.store.Unpin(object(1))
	if u := b.store.Usage(); u.Writing != 0 || u.Objects != 1 {
		t.Errorf("what was fetched is still there: %+v", u)
	}
}
