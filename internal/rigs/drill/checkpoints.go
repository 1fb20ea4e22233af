package drill

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"math/rand/v2"

	raygo "github.com/raygo/raygo/sdk"
)

// tally is an actor that counts its calls, with a checkpoint after each. No fault may change its
// answers: its count never starts over, and no call counts twice. Every third checkpoint and every
// second answer is padded, so that it is too large to travel in a message.
//
// Each caller has a count of its own. The last call of a lost program may run after the first of its successor.
type tally struct {
	calls    int
	byCaller map[uint64]uint32
}

var (
	newTally = raygo.Actor0(newTallyFn, raygo.Checkpoint(0))
	tallyUp  = raygo.Method2((*tally).up)
)

func newTallyFn(context.Context) (*tally, error) { return &tally{byCaller: map[uint64]uint32{}}, nil }

func (t *tally) up(ctx context.Context, p Program, caller uint64) ([]byte, error) {
	t.calls++
	t.byCaller[caller]++
	answer := make([]byte, 4+t.calls%2*largeSize)
	binary.BigEndian.PutUint32(answer, t.byCaller[caller])
	return answer, sleep(ctx, p.Pace/2)
}

func (t *tally) MarshalBinary() ([]byte, error) {
	b, err := json.Marshal(t.byCaller)
	return append(b, make([]byte, t.calls%3/2*largeSize)...), err
}

func (t *tally) UnmarshalBinary(b []byte) error {
	*t = tally{}
	err := json.NewDecoder(bytes.NewReader(b)).Decode(&t.byCaller) // It stops before the padding.
	for _, n := range t.byCaller {
		t.calls += int(n)
	}
	return err
}

// useCheckpoints calls a tally of the program's own job.
func useCheckpoints(ctx context.Context, p Program) (call, error) {
	return p.tallying(ctx, newTally.Options(p.atHost()).Remote(ctx))
}

// useForeignCheckpoints calls a detached tally that an earlier program has made.
func useForeignCheckpoints(ctx context.Context, p Program) (call, error) {
	detached := newTally.Options(p.atHost(), raygo.Named(tallyName), raygo.KeepAlive(), raygo.GetIfExists())
	return p.tallying(ctx, detached.Remote(ctx))
}

// useUpgrades upgrades a tally for each round, while calls are under way.
func useUpgrades(ctx context.Context, p Program) (call, error) {
	a := newTally.Options(p.atHost()).Remote(ctx)
	count, err := p.tallying(ctx, a)
	return func(round int) answer {
		counted := count(round)
		return func() (any, error) {
			if err := raygo.Upgrade(ctx, a); err != nil {
				return nil, err
			}
			return counted()
		}
	}, err
}

// tallying calls a tally once before the rounds, and then in each.
func (p Program) tallying(ctx context.Context, a raygo.Actor[*tally]) (call, error) {
	caller := rand.Uint64()
	_, err := countOf(ctx, tallyUp.Remote(ctx, a, Program{}, caller))
	return func(int) answer {
		ref := tallyUp.Remote(ctx, a, p, caller)
		return func() (any, error) { return countOf(ctx, ref) }
	}, err
}

// countOf waits for an answer of tally.up, and returns the count in its first four bytes.
func countOf(ctx context.Context, ref raygo.Ref[[]byte]) (uint32, error) {
	b, err := raygo.Get(ctx, ref)
	if err != nil {
		return 0, err
	}
	return binary.BigEndian.Uint32(b), nil
}
