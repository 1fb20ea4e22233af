package actors

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

// books are accounts, and a count of the transfers between them.
type books struct {
	Balances [3]int
	Count    int
}

type transfer struct{ From, To, Amount int }

func (b books) after(t transfer) books {
	b.Count++
	if b.Balances[t.From] >= t.Amount {
		b.Balances[t.From] -= t.Amount
		b.Balances[t.To] += t.Amount
	}
	return b
}

var openingBooks = books{Balances: [3]int{50, 50, 50}}

type ledger struct {
	mu sync.Mutex
	// resumed says that AfterRestore has run.
	resumed bool
	saved   struct {
		Books   books
		Ballast []byte
		Archive raygo.Ref[[]byte]
	}
}

var (
	newLedger   = raygo.Actor1(newLedgerFn, raygo.Checkpoint(0))
	book        = raygo.Method1((*ledger).book)
	readArchive = raygo.Method0((*ledger).readArchive, raygo.ReadOnly())
	ledgerInfo  = raygo.Method0((*ledger).info, raygo.ReadOnly())
)

const archiveSize = 200 << 10

func newLedgerFn(ctx context.Context, ballast int) (l *ledger, err error) {
	l = &ledger{}
	l.saved.Books, l.saved.Ballast = openingBooks, make([]byte, ballast)
	if ballast > 0 {
		l.saved.Archive, err = raygo.Put(ctx, make([]byte, archiveSize))
	}
	return l, err
}

func (l *ledger) book(_ context.Context, t transfer) (books, error) {
	time.Sleep(20 * time.Millisecond)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.saved.Books = l.saved.Books.after(t)
	return l.saved.Books, nil
}

func (l *ledger) readArchive(ctx context.Context) (int, error) {
	b, err := raygo.Get(ctx, l.saved.Archive)
	return len(b), err
}

func (l *ledger) info(ctx context.Context) (raygo.TaskInfo, error) {
	in := raygo.Info(ctx)
	if in.Restored != l.resumed {
		return in, errors.New("AfterRestore runs at a restore, and only then")
	}
	return in, nil
}

func (l *ledger) AfterRestore(ctx context.Context) error {
	l.resumed = raygo.Info(ctx).Restored
	return nil
}

func (l *ledger) MarshalBinary() ([]byte, error) {
	if l.saved.Books.Balances[1] < 0 {
		return nil, errors.New("account 1 is overdrawn")
	}
	var b bytes.Buffer
	err := gob.NewEncoder(&b).Encode(&l.saved)
	return b.Bytes(), err
}

func (l *ledger) UnmarshalBinary(b []byte) error {
	return gob.NewDecoder(bytes.NewReader(b)).Decode(&l.saved)
}

func preferring(c *simnet.Cluster, peer int) raygo.Option {
	return raygo.Strategy(raygo.NodeAffinity(c.ID(peer), true))
}

// bookAtRandom makes transfers, some at a time, and returns what it saw.
func bookAtRandom(ctx context.Context, t *testing.T, l raygo.Actor[*ledger], seed uint64) (ops []porcupine.Operation) {
	rng := rand.New(rand.NewPCG(seed, 1))
	for range 8 {
		from := len(ops)
		var refs []raygo.Ref[books]
		for range 3 {
			move := transfer{rng.IntN(3), rng.IntN(3), rng.IntN(60)}
			ops = append(ops, porcupine.Operation{Input: move, Call: time.Now().UnixNano()})
			refs = append(refs, book.Remote(ctx, l, move))
		}
		last := 0
		for i, ref := range refs {
			got, err := raygo.Get(ctx, ref)
			if err != nil || got.Count <= last {
				t.Errorf("after transfer %d comes %+v, %v", last, got, err)
			}
			last, ops[from+i].Output, ops[from+i].Return = got.Count, got, time.Now().UnixNano()
		}
	}
	return ops
}

func wantRestored(ctx context.Context, t *testing.T, l raygo.Actor[*ledger], restored bool) {
	t.Helper()
	in, err := raygo.Get(ctx, ledgerInfo.Remote(ctx, l))
	if err != nil || in.Restored != restored {
		t.Fatalf("the ledger says %+v, %v", in, err)
	}
}

func TestAnIntervalBoundsWhatABusyActorLoses(t *testing.T) {
	for _, atOnce := range []int{1, 4} {
		simnet.Run(t, simnet.Config{Peers: 2}, func(c *simnet.Cluster) {
			ctx := c.Driver(0)
			l := newLedger.Options(preferring(c, 1), raygo.Checkpoint(time.Second), raygo.MaxConcurrency(atOnce)).
				Remote(ctx, 0)
			perSecond := 50 * atOnce
			var refs []raygo.Ref[books]
			for range 4 * perSecond {
				refs = append(refs, book.Remote(ctx, l, transfer{}))
			}
			c.Advance(2500 * time.Millisecond)
			c.Kill(1)
			_, err := raygo.GetAll(ctx, refs)
			last, lastErr := raygo.Get(ctx, book.Remote(ctx, l, transfer{}))
			if err != nil || lastErr != nil || last.Count < len(refs)-perSecond || last.Count > len(refs)+1 {
				t.Errorf("with %d at once, %d calls count %d: %v, %v", atOnce, len(refs)+1, last.Count, err, lastErr)
			}
		})
	}
}

func TestACallWhoseStateCannotBeSavedChangesNothing(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 1}, func(c *simnet.Cluster) {
		ctx := c.Driver(0)
		l := newLedger.Options(raygo.MaxRestarts(0)).Remote(ctx, 0)
		bad, next := book.Remote(ctx, l, transfer{0, 1, -100}), book.Remote(ctx, l, transfer{0, 1, 5})
		if _, err := raygo.Get(ctx, bad); err == nil || !strings.Contains(err.Error(), "overdrawn") {
			t.Errorf("the call ends with %v", err)
		}
		want(ctx, t, next, books{Balances: [3]int{45, 55, 50}, Count: 1})

		for reason, err := range map[string]error{
			"MarshalBinary":      NewCounter.Options(raygo.Checkpoint(0)).Remote(ctx, 0).Err(),
			"one call at a time": newLedger.Options(raygo.MaxConcurrency(2)).Remote(ctx, 0).Err(),
		} {
			if err == nil || !strings.Contains(err.Error(), reason) {
				t.Errorf("the option is answered with %v, want %q", err, reason)
			}
		}
	})
}

// await returns once the ledger has so many transfers.
func (l *ledger) await(_ context.Context, count int) (bool, error) {
	for {
		l.mu.Lock()
		has := l.saved.Books.Count
		l.mu.Unlock()
		if has >= count {
			return true, nil
		}
		time.Sleep(50 * time.Millisecond)
	}
}

var awaitTransfers = raygo.Method1((*ledger).await)

func TestCallsFailWhileALongOneKeepsTheActorFromBeingSaved(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 1}, func(c *simnet.Cluster) {
		ctx := c.Driver(0)
		l := newLedger.Options(raygo.Checkpoint(time.Second), raygo.MaxConcurrency(4)).Remote(ctx, 0)
		waiting := awaitTransfers.Remote(ctx, l, 1)
		c.Advance(20 * time.Second)
		_, err := raygo.Get(ctx, book.Remote(ctx, l, transfer{}))
		if err == nil || !strings.Contains(err.Error(), "no checkpoint") {
			t.Errorf("the call ends with %v", err)
		}
		want(ctx, t, waiting, true)
		if _, err := raygo.Get(ctx, book.Remote(ctx, l, transfer{})); err != nil {
			t.Errorf("after the long call: %v", err)
		}
	})
}

func TestWithAnIntervalCallsFailUntilTheStateCanBeSaved(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 1}, func(c *simnet.Cluster) {
		ctx := c.Driver(0)
		l := newLedger.Options(raygo.Checkpoint(time.Hour)).Remote(ctx, 0)
		for _, each := range []transfer{{0, 1, -100}, {}} {
			_, err := raygo.Get(ctx, book.Remote(ctx, l, each))
			if err == nil || !strings.Contains(err.Error(), "overdrawn") {
				t.Errorf("%v ends with %v", each, err)
			}
		}
		want(ctx, t, book.Remote(ctx, l, transfer{0, 1, 100}), books{Balances: [3]int{50, 50, 50}, Count: 3})
	})
}

func TestACheckpointDoesNotHoldBackTheCallThatARunningOneWaitsFor(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 1}, func(c *simnet.Cluster) {
		ctx, cancel := context.WithTimeout(c.Driver(0), time.Minute)
		defer cancel()
		l := newLedger.Options(raygo.Checkpoint(200*time.Millisecond), raygo.MaxConcurrency(4)).Remote(ctx, 0)
		waiting := awaitTransfers.Remote(ctx, l, 1)
		c.Advance(5 * time.Second)
		book.Remote(ctx, l, transfer{})
		want(ctx, t, waiting, true)
	})
}
