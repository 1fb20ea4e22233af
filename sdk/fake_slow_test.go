//go:build slow

package raygo

import (
	"context"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/model"
)

// What is left when the peer dies is found without a look at all of it for each
// ref: with these many that would take more than a minute.
func TestAsCompletedOfManyWhenThePeerDies(t *testing.T) {
	s, p := fakeSession(t)
	refs := make([]Ref[int], 600_000)
	s.mu.Lock()
	for i := range refs { // These get no cleanups, behind which those of later tests would wait.
		refs[i].h, _ = s.internLocked(model.NewTaskID(s.welcome.Job, 9, uint32(i)).Object(0))
	}
	s.mu.Unlock()
	_ = p.conn.Close()
	ctx, cancel := context.WithTimeout(onlyOf(context.Background(), s), 3*time.Minute)
	defer cancel()
	i := 0
	for r := range AsCompleted(ctx, refs) {
		if r != refs[i] {
			t.Fatalf("ref %d is %v, want %v", i, r, refs[i])
		}
		i++
	}
	if i != len(refs) {
		t.Errorf("of %d refs it gives %d", len(refs), i)
	}
}
