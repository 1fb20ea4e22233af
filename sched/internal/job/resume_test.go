package job

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/msg"
)

// nextExtended is nextWithActors, with classes that come and go and drivers that attach again.
func (a *author) nextExtended() Entry {
	proc, first := oneOf[model.ProcID](a, driver, 2, 2, 3), oneOf[model.ProcID](a, driver, 2, 3)
	switch n := a.IntN(100); {
	case n < 3 && len(a.s.vacant) > 0:
		defines := slices.DeleteFunc(openingWithActors(), func(e Entry) bool { _, ok := e.(*Define); return !ok })
		return defines[a.s.NextClass()-1]
	case n == 3:
		return &Undefine{Numbers: []uint32{uint32(a.IntN(20)), uint32(a.IntN(20))}}
	case n < 7:
		return &Join{Proc: proc, Peer: oneOf(a, "a", "b")}
	case n < 15:
		return &Resume{Proc: proc, Resumption: msg.Resumption{First: first, Done: n == 14}}
	}
	return a.nextWithActors()
}

// openingWithRevivals is openingWithActors, with actors that start again for lost results.
func openingWithRevivals() []Entry {
	entries := openingWithActors()
	for _, e := range entries {
		if d, ok := e.(*Define); ok && d.Options.Actor != nil {
			reviving := *d.Options.Actor
			reviving.Revives = true
			d.Options.Actor, d.Options.MaxRetries = &reviving, -1
		}
	}
	return entries
}

func TestASnapshotKeepsVacantClassesAndDriversThatResume(t *testing.T) {
	for seed := range uint64(40) {
		log := encode(slices.Values(openingWithRevivals()))
		owner, restored := replay(t, log), replay(t, log)
		a := &author{Rand: rand.New(rand.NewPCG(seed, 2)), s: owner}
		for i := range 400 {
			e := a.nextExtended()
			owner.Apply(e, nil)
			if err := restored.Replay(Append(nil, e)); err != nil {
				t.Fatal(err)
			}
			if err := owner.Check(); err != nil {
				t.Fatalf("seed %d, entry %d, %T: %v", seed, i, e, err)
			}
			if i%20 > 0 {
				continue
			}
			snapshot := encode(restored.Snapshot())
			if !bytes.Equal(snapshot, encode(owner.Snapshot())) || restored.extended != owner.extended {
				t.Fatalf("seed %d, entry %d: the state from snapshots is not the owner's", seed, i)
			}
			restored = replay(t, snapshot)
		}
	}
}
