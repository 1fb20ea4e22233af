package drill

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"iter"
	"slices"

	raygo "github.com/raygo/raygo/sdk"
)

type (
	// A call begins one round of a use. Without a fault, its answer depends on the round alone.
	call func(round int) answer
	// An answer waits for the result of a call.
	answer func() (any, error)
)

// A use is one feature of raygo, as a drill's program exercises it. Its flags say how the loss of a
// peer may change its answers. The host is the peer that Program.Host names.
type use struct {
	// begin makes what the feature needs, such as an actor, and returns the function for each
	// round.
	begin func(ctx context.Context, p Program) (call, error)

	// stateful says that its answers are counts, which start over if the host is lost.
	stateful bool
	// noRetries says that its calls may fail if the host is lost.
	noRetries bool
	// inFlight says that calls under way may fail or count twice, if a peer on their way is lost.
	inFlight bool
	// majority says that it needs a majority of the peers.
	majority bool

	// otherJob says that its actor is of another job. An earlier program has made it, by calling begin.
	otherJob bool
}

var uses = map[string]use{
	"tasks":          {begin: useTasks},
	"huge":           {begin: useHugeValues},
	"wide":           {begin: useWideCalls},
	"nested":         {begin: useNestedTasks},
	"no-retries":     {begin: useTasksWithoutRetries, noRetries: true},
	"streams":        {begin: useStream},
	"unread-streams": {begin: useUnreadStreams},
	"large":          {begin: useLargeValues},
	"medium":         {begin: useMediumValues},
	"medium-results": {begin: useMediumResults},
	"files":          {begin: useFiles},
	"cache":          {begin: useCache},
	"archives":       {begin: useArchive},
	"shuffle":        {begin: useShuffle},
	"graph":          {begin: useGraph},
	"sick-host":      {begin: useSickHost},
	"call-limit":     {begin: useCallLimit},
	"peer-limit":     {begin: usePeerLimit},
	"pool":           {begin: usePool},
	"shared-value":   {begin: useSharedValue},
	"groups":         {begin: useGroup},
	"actors":         {begin: useActor, stateful: true},
	"direct-calls":   {begin: useDirectCalls},
	"offspring":      {begin: useOffspring},
	"checkpoints":    {begin: useCheckpoints},
	"named-actors":   {begin: useNames, majority: true},
	"detached-actor": {begin: useDetachedActor, stateful: true},
	"foreign-actor":  {begin: useForeignActor, stateful: true, inFlight: true, otherJob: true},

	"foreign-checkpoints": {begin: useForeignCheckpoints, otherJob: true},
	"upgrades":            {begin: useUpgrades},
	"equal-arguments":     {begin: useEqualArguments},
	"ended-actor":         {begin: useEndedActor},
}

// The names of detached actors.
const (
	ownName       = "own"       // The program makes it.
	foremanName   = "foreman"   // So it does this one, which has checkpoints.
	foreignName   = "foreign"   // An earlier program has made it.
	tallyName     = "tally"     // So has this one, which has checkpoints.
	contestedName = "contested" // Other programs race for it during the fault.
)

// largeSize is the size in bytes of a value that is too large to travel in a message, and so goes
// through the object store.
const largeSize = 150 << 10

var (
	light  = raygo.NumCPUs(0.25)
	spread = raygo.Strategy(raygo.Spread())

	square     = raygo.Func2(squareFn, light)
	delegate   = raygo.Func2(delegateFn, light, spread)
	once       = raygo.Func2(onceFn, light, raygo.MaxRetries(0))
	extend     = raygo.Func1(extendFn, light, spread)
	items      = raygo.Gen1(itemsFn, light)
	numbers    = raygo.Gen1(numbersFn, light)
	newCounter = raygo.Actor0(newCounterFn)
	countUp    = raygo.Method1((*counter).up)
	fill       = raygo.Method1((*counter).fill)
)

func squareFn(ctx context.Context, p Program, n int) (int, error) { return n * n, sleep(ctx, p.Pace) }

func delegateFn(ctx context.Context, p Program, n int) (int, error) {
	return raygo.Get(ctx, square.Options(spread).Remote(ctx, p, n))
}

// onceFn is squareFn with a note in the journal, which shows how often a task without retries ran.
func onceFn(ctx context.Context, p Program, n int) (int, error) {
	p.Journal.write(ctx, note{About: noteRan, Round: n}, nil)
	return squareFn(ctx, p, n)
}

func extendFn(_ context.Context, b []byte) ([]byte, error) { return append(bytes.Clone(b), 1), nil }

// itemsFn yields an item for each round. They are small, medium and large in turn.
func itemsFn(ctx context.Context, p Program) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for i := range rounds {
			if !yield(bytes.Repeat([]byte{byte(i)}, []int{1, mediumSize, largeSize}[i%3]), sleep(ctx, p.Pace)) {
				return
			}
		}
	}
}

// counter is an actor without checkpoints, so its count starts over when it restarts.
type counter struct{ n int }

func newCounterFn(context.Context) (*counter, error) { return &counter{}, nil }

func (c *counter) up(ctx context.Context, p Program) (string, error) {
	c.n++
	return count{c.n, raygo.Info(ctx).Restarts}.String(), sleep(ctx, p.Pace/2)
}

// fill returns a large value in which every byte is with.
func (*counter) fill(_ context.Context, with byte) ([]byte, error) {
	return bytes.Repeat([]byte{with}, largeSize), nil
}

func get[T any](ctx context.Context, ref raygo.Ref[T]) answer {
	return func() (any, error) { return raygo.Get(ctx, ref) }
}

func checksum(ctx context.Context, ref raygo.Ref[[]byte]) (any, error) {
	b, err := raygo.Get(ctx, ref)
	return crc32.ChecksumIEEE(b), err
}

// atHost returns the option that places a task or actor at p.Host, or elsewhere if that peer is
// gone.
func (p Program) atHost() raygo.Option { return raygo.Strategy(raygo.NodeAffinity(p.Host, true)) }

func useTasks(ctx context.Context, p Program) (call, error) {
	return func(round int) answer { return get(ctx, square.Options(spread).Remote(ctx, p, round)) }, nil
}

func useNestedTasks(ctx context.Context, p Program) (call, error) {
	return func(round int) answer { return get(ctx, delegate.Remote(ctx, p, round)) }, nil
}

func useTasksWithoutRetries(ctx context.Context, p Program) (call, error) {
	return func(round int) answer { return get(ctx, once.Options(p.atHost()).Remote(ctx, p, round)) }, nil
}

func useStream(ctx context.Context, p Program) (call, error) {
	stream := items.Options(p.atHost()).Remote(ctx, p)
	next := func() (any, error) {
		for ref, err := range stream.Refs(ctx) {
			if err != nil {
				return nil, err
			}
			return checksum(ctx, ref)
		}
		return nil, errors.New("the stream has ended early")
	}
	return func(int) answer { return next }, nil
}

func numbersFn(_ context.Context, count int) iter.Seq2[int, error] {
	return func(yield func(int, error) bool) {
		for i := range count {
			if !yield(i, nil) {
				return
			}
		}
	}
}

// useUnreadStreams reads each stream only after it has had the time to pass its default limits.
func useUnreadStreams(ctx context.Context, p Program) (call, error) {
	const beyondLimits = 70
	return func(round int) answer {
		stream := numbers.Options(p.atHost()).Remote(ctx, beyondLimits+round)
		return func() (any, error) {
			_ = sleep(ctx, p.Pace/2)
			sum := 0
			for n, err := range stream.Values(ctx) {
				if err != nil {
					return nil, err
				}
				sum += n
			}
			return sum, nil
		}
	}, nil
}

// useLargeValues passes values on from round to round, so that a fault finds them away from their readers.
func useLargeValues(ctx context.Context, _ Program) (call, error) {
	var latest raygo.Ref[[]byte]
	var putErr error
	return func(round int) answer {
		if round%4 == 0 {
			latest, putErr = raygo.Put(ctx, bytes.Repeat([]byte{byte(round)}, largeSize))
		}
		earlier := latest
		failed := putErr
		latest = extend.RemoteArgs(ctx, earlier)
		return func() (any, error) {
			sum, err := checksum(ctx, earlier)
			return sum, cmp.Or(failed, err)
		}
	}, nil
}

func useGroup(ctx context.Context, p Program) (call, error) {
	g, err := raygo.Reserve(ctx, raygo.GroupSpread, raygo.Bundle{"CPU": 0.25}, raygo.Bundle{"CPU": 0.25})
	if err != nil {
		return nil, err
	}
	return func(round int) answer {
		return get(ctx, square.Options(raygo.InGroup(g, round%2)).Remote(ctx, p, round))
	}, g.Ready(ctx)
}

// counter starts a counter at the host, which may restart p.Retries times.
func (p Program) counter(ctx context.Context, opts ...raygo.Option) raygo.Actor[*counter] {
	return newCounter.Options(append(opts, p.atHost(), raygo.MaxRestarts(p.Retries))...).Remote(ctx)
}

// detachedCounter returns the detached counter with that name, and makes it if there is none. It
// notes the actor's ID in the journal, so that a drill can check that all programs got the same.
func (p Program) detachedCounter(ctx context.Context, name string) raygo.Actor[*counter] {
	a := p.counter(ctx, raygo.Named(name), raygo.KeepAlive(), raygo.GetIfExists())
	if a.Err() == nil {
		p.Journal.write(ctx, note{About: noteNamed, Value: name + " " + a.ID()}, nil)
	}
	return a
}

// counting returns a call that counts a up in each round. It first makes one call and waits for it,
// so that the actor runs before the rounds begin.
func (p Program) counting(ctx context.Context, a raygo.Actor[*counter]) (call, error) {
	up := countUp.Options(raygo.MaxRetries(p.Retries))
	_, err := raygo.Get(ctx, up.Remote(ctx, a, Program{}))
	return func(int) answer { return get(ctx, up.Remote(ctx, a, p)) }, cmp.Or(a.Err(), err)
}

func useActor(ctx context.Context, p Program) (call, error) { return p.counting(ctx, p.counter(ctx)) }

func useDetachedActor(ctx context.Context, p Program) (call, error) {
	return p.counting(ctx, p.detachedCounter(ctx, ownName))
}

func useForeignActor(ctx context.Context, p Program) (call, error) {
	return p.counting(ctx, p.detachedCounter(ctx, foreignName))
}

// useEndedActor reads large results of an actor that has ended. Only the host has them, so after its loss the
// actor has to start again.
func useEndedActor(ctx context.Context, p Program) (call, error) {
	a := p.counter(ctx, raygo.Revives())
	var results []raygo.Ref[[]byte]
	for round := range rounds {
		results = append(results, fill.Options(raygo.MaxRetries(p.Retries)).Remote(ctx, a, byte(round)))
	}
	_, _, err := raygo.Wait(ctx, slices.Clone(results), rounds, raygo.FetchLocal(false))
	raygo.Release(a)
	return func(round int) answer {
		return func() (any, error) { return checksum(ctx, results[round]) }
	}, err
}

// useNames gives a name to a new actor in each round, finds the actor by it, and frees it again.
func useNames(ctx context.Context, p Program) (call, error) {
	var undecided error // the rounds would wait for a majority one after the other
	return func(round int) answer {
		return func() (any, error) {
			if undecided != nil {
				return nil, undecided
			}
			same, err := p.nameAndFind(ctx, fmt.Sprint("passing", round%3))
			if errors.Is(err, raygo.ErrNotKnownYet) {
				undecided = err
			}
			return same, err
		}
	}, nil
}

// nameAndFind makes an actor with a name, looks the name up, and kills the actor. It reports
// whether the lookup found that actor.
func (p Program) nameAndFind(ctx context.Context, name string) (same bool, err error) {
	made := p.counter(ctx, raygo.Named(name))
	if made.Err() != nil {
		return false, made.Err()
	}
	found, err := raygo.GetActor[*counter](ctx, name)
	return err == nil && found.ID() == made.ID(), cmp.Or(err, raygo.Kill(ctx, made))
}
