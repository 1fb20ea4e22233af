package worlds_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/anishathalye/porcupine"

	"github.com/raygo/raygo/internal/model"
	"github.com/raygo/raygo/internal/rigs/world"
	"github.com/raygo/raygo/internal/testmode"
)

// What can happen to an object.
const (
	made = iota
	read
	freed
)

type object struct {
	exists bool
	value  uint64 // 0 until somebody has seen it
}

// writeOnce is an object as clients may see it: absent until it is made, then always one value.
var writeOnce = porcupine.Model{
	Init: func() any { return object{} },
	Step: func(state, input, output any) (bool, any) {
		o, saw := state.(object), output.(uint64)
		switch {
		case input != read:
			return true, object{exists: input == made}
		case saw == 0:
			return !o.exists, o
		}
		return o.exists && (o.value == 0 || o.value == saw), object{true, saw}
	},
}

// linearizable reports whether one owner, doing one thing at a time, could have answered so.
func linearizable(ops []world.Op) bool {
	var history []porcupine.Operation
	for _, op := range ops {
		add := func(what int, from, to int64) {
			history = append(history, porcupine.Operation{Input: what, Output: op.Value, Call: from, Return: to})
		}
		switch from, to := int64(op.From), int64(op.To); {
		case op.Makes && op.Answered:
			if op.Value == 0 {
				return false
			}
			add(made, from, to)
			add(read, from, to)
		case op.Makes: // the job may have the call, and not the wish to keep its result
			add(made, from, math.MaxInt64)
			add(freed, from, math.MaxInt64)
		case op.Answered:
			add(read, from, to)
		}
	}
	return porcupine.CheckOperations(writeOnce, history)
}

func TestTheCheckerFindsWhatWasTakenBack(t *testing.T) {
	for later, want := range map[uint64]bool{7: true, 8: false, 0: false} {
		first := world.Op{Makes: true, From: 1, To: 2, Answered: true, Value: 7}
		if linearizable([]world.Op{first, {From: 3, To: 4, Answered: true, Value: later}}) != want {
			t.Errorf("7 and then %d: want %t", later, want)
		}
	}
}

// behaviour 144: whatever befalls the owners, every Get is answered and no answer is taken back.
func TestFailoverWorlds(t *testing.T) {
	n := max(1, *count/8)
	if testmode.Reduced() {
		n = min(n, 3)
	}
	for seed := *first; seed < *first+uint64(n); seed++ {
		t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			t.Parallel()
			failoverWorld(t, seed, world.Options{Neighbours: *neighbours})
		})
	}
}

func TestAnExecutorThatMissesAWholeTermFindsTheOwner(t *testing.T) {
	failoverWorld(t, 14, world.Options{})
	failoverWorld(t, 1798921842015, world.Options{})
	failoverWorld(t, 1798921842009, world.Options{Neighbours: 2})
}

func failoverWorld(t *testing.T, seed uint64, o world.Options) {
	if *words != "" {
		o.Trace = 1 << 18
	}
	o.Publishing = publishingOf(seed)
	w := world.Failover(seed, o)
	if err := w.Finish(limit); err != nil {
		t.Error(err)
	}
	byObject := map[model.ObjectID][]world.Op{}
	for _, op := range w.History {
		byObject[op.Object] = append(byObject[op.Object], *op)
	}
	for _, ops := range byObject {
		if !linearizable(ops) {
			t.Errorf("clients saw what no single owner could have said: %+v", ops)
		}
	}
	t.Logf("%d takeovers, %d Gets", w.Stats.Taken, len(w.History))
	if w.Stats.Taken == 0 ||
		len(byObject) == 0 {
		t.Error("the world has tested nothing")
	}
	if t.Failed() && *words != "" {
		t.Logf("transcript:\n%s", w.Transcript(strings.Split(*words, ",")...))
	}
}

// Raft's own randomness must not show, or recordings would not replay.
func TestFailoverIsDeterministic(t *testing.T) {
	a, b := world.Failover(1, world.Options{}), world.Failover(1, world.Options{})
	if a.Finish(limit) != nil || b.Finish(limit) != nil || a.Sum() != b.Sum() {
		t.Fatalf("two runs of one seed: %x, %v and %x, %v", a.Sum(), a.Err(), b.Sum(), b.Err())
	}
}
