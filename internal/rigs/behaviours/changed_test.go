package behaviours

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

// letterSet writes its letters in the order of a map.
type letterSet struct{ has map[byte]bool }

func (s letterSet) MarshalBinary() ([]byte, error) { return slices.Collect(maps.Keys(s.has)), nil }

func (s *letterSet) UnmarshalBinary(b []byte) error {
	s.has = map[byte]bool{}
	for _, letter := range b {
		s.has[letter] = true
	}
	return nil
}

// rerunItem has other bytes in each attempt, apart from what rerun asks for.
type rerunItem struct {
	Number  int
	Counts  map[int]int
	Letters letterSet
	Ref     raygo.Ref[int]
	Load    []byte
}

// rerun says how a generator goes on. It has rerunItems items, and pauses for a minute after rerunPause of them.
type rerun struct {
	// Fails says that the first attempt fails at the pause.
	Fails bool
	// Shift is added to the first number of later attempts, and those end after Items if that is not 0.
	Shift, Items int
	Load         int
}

const rerunItems, rerunPause = 8, 5

var (
	rerunStream = raygo.Gen1(rerunStreamFn, raygo.RetryExceptions(true))
	rerunMaps   = raygo.Gen0(rerunMapsFn, raygo.RetryExceptions(true))
)

func rerunStreamFn(ctx context.Context, how rerun) iter.Seq2[rerunItem, error] {
	return func(yield func(rerunItem, error) bool) {
		isFirst := raygo.Info(ctx).Attempt == 0
		for i := range rerunItems {
			item := rerunItem{Number: i, Counts: map[int]int{}, Load: bytes.Repeat([]byte{1}, how.Load)}
			_ = item.Letters.UnmarshalBinary([]byte("abcdefghijklmnop"))
			for key := range 20 {
				item.Counts[key] = i
			}
			var err error
			item.Ref, err = raygo.Put(ctx, i)
			switch {
			case isFirst && i == rerunPause && how.Fails:
				err = errors.New("the first attempt fails")
			case isFirst && i == rerunPause:
				_, err = sleepFn(ctx, time.Minute)
			case !isFirst && i == 0:
				item.Number += how.Shift
			case !isFirst && i == how.Items:
				return
			}
			if !yield(item, err) {
				return
			}
		}
	}
}

func rerunMapsFn(ctx context.Context) iter.Seq2[map[rune]int, error] {
	return func(yield func(map[rune]int, error) bool) {
		places := map[rune]int{}
		for i, letter := range "abcdefghijklmnop" {
			places[letter] = i
		}
		if yield(places, nil) && raygo.Info(ctx).Attempt == 0 {
			yield(nil, errors.New("the first attempt fails"))
		}
	}
}

func readAll[T any](ctx context.Context, stream *raygo.Stream[T]) (n int, _ error) {
	for _, err := range stream.Values(ctx) {
		if err != nil {
			return n, err
		}
		n++
	}
	return n, nil
}

func isChanged(err error) bool {
	return err != nil && strings.Contains(err.Error(), "AllowChangedItems")
}

func TestARetriedStreamIsComparedByValue(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 1}, func(c *simnet.Cluster) {
		for _, ctx := range []context.Context{c.Driver(0), c.Driver(0, raygo.Namespace("shop"))} {
			if n, err := readAll(ctx, rerunStream.Remote(ctx, rerun{Fails: true})); n != rerunItems || err != nil {
				t.Errorf("equal items: %d, %v", n, err)
			}
			if n, err := readAll(ctx, rerunMaps.Remote(ctx)); n != 1 || err != nil {
				t.Errorf("equal maps: %d, %v", n, err)
			}
			for _, how := range []rerun{{Fails: true, Shift: 1}, {Fails: true, Items: 2}} {
				if n, err := readAll(ctx, rerunStream.Remote(ctx, how)); n != rerunPause || !isChanged(err) {
					t.Errorf("%+v: %d items, %v", how, n, err)
				}
			}
			allowed := rerunStream.Options(raygo.AllowChangedItems()).Remote(ctx, rerun{Fails: true, Shift: 1})
			if n, err := readAll(ctx, allowed); n != rerunItems || err != nil {
				t.Errorf("with the option: %d, %v", n, err)
			}
		}
	})
}

var crashingRange = raygo.Gen2(crashingRangeFn)

// crashingRangeFn yields three numbers and crashes once the gate is open. Its retry yields six, and begins at shift.
func crashingRangeFn(ctx context.Context, gate string, shift int) iter.Seq2[int, error] {
	return func(yield func(int, error) bool) {
		attempt := raygo.Info(ctx).Attempt
		for i := range 6 {
			if attempt == 0 && i == 3 && awaitPath(ctx, gate) == nil {
				os.Exit(1)
			}
			if !yield(i+attempt*shift, nil) {
				return
			}
		}
	}
}

func TestAStreamDoesNotMixTheItemsOfTwoProcesses(t *testing.T) {
	ctx := peertest.Run(t, node.Config{CPUs: 1})
	for shift, want := range [][]int{{0, 1, 2, 3, 4, 5}, {0, 1, 2}} {
		gate := filepath.Join(t.TempDir(), "gate")
		var got []int
		var last error
		for item, err := range crashingRange.Remote(ctx, gate, shift).Values(ctx) {
			last = err
			if err == nil {
				got = append(got, item)
			}
			if len(got) == 3 {
				touch(t, gate)
			}
		}
		if !slices.Equal(got, want) || shift == 0 && last != nil || shift != 0 && !isChanged(last) {
			t.Errorf("shifted by %d: %v, %v", shift, got, last)
		}
	}
}

func TestAStreamIsComparedAfterItsOwnerRestarts(t *testing.T) {
	for shift := range 2 {
		simnet.Run(t, simnet.Config{Peers: 1}, func(c *simnet.Cluster) {
			ctx := c.Driver(0, raygo.Detached())
			list := rerunStream.Remote(ctx, rerun{Shift: shift}).Completed().ID()
			job := raygo.Info(ctx).JobID
			c.Advance(30 * time.Second)
			c.Kill(0)
			c.Restart(0)
			ctx = c.Driver(0, raygo.Attach(job))
			refs, err := raygo.Get(ctx, raygo.RefOf[[]raygo.Ref[rerunItem]](ctx, list))
			if shift == 0 && (len(refs) != rerunItems || err != nil) || shift != 0 && !isChanged(err) {
				t.Errorf("shifted by %d: %d items, %v", shift, len(refs), err)
			}
		})
	}
}
