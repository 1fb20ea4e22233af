package behaviours

import (
	"context"
	"encoding/json"
	"errors"
	"math/big"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

// By JSON's rules a sale would lose both IDs and the address.
type (
	order    struct{ ID, Cents int }
	customer struct {
		ID    int
		Email string `json:"-"`
	}
	sale struct {
		order
		customer
	}
)

// reading inherits the methods of its time, which encode only that time.
type reading struct {
	time.Time
	Watts int
}

// serials has only methods for JSON, like the containers of popular modules.
type serials struct{ items []int64 }

func (s *serials) MarshalJSON() ([]byte, error) { return json.Marshal(s.items) }
func (s *serials) UnmarshalJSON(b []byte) error { return json.Unmarshal(b, &s.items) }

type checked struct{ Err error }

var (
	sameSale     = raygo.Func1(sameFn[sale])
	sameReadings = raygo.Func1(sameFn[[]reading])
	sameSerials  = raygo.Func1(sameFn[*serials])
	sameSpectrum = raygo.Func1(sameFn[[]complex128])
	sameFraction = raygo.Func1(sameFn[*big.Rat])
	sameChecked  = raygo.Func1(sameFn[checked])
)

func sameFn[T any](_ context.Context, value T) (T, error) { return value, nil }

func comesBack[T any](ctx context.Context, t *testing.T, same *raygo.Task1[T, T], sent T) {
	t.Helper()
	if got, err := raygo.Get(ctx, same.Remote(ctx, sent)); err != nil || !reflect.DeepEqual(got, sent) {
		t.Errorf("%#v came back as %#v, %v", sent, got, err)
	}
}

func TestOrdinaryValuesComeBackWhole(t *testing.T) {
	ctx := peertest.Run(t, node.Config{CPUs: 1})
	comesBack(ctx, t, sameSale, sale{order{17, 995}, customer{4, "a@example.com"}})
	comesBack(ctx, t, sameReadings, []reading{{time.Unix(1e9, 0).UTC(), 40}, {Watts: 2}})
	comesBack(ctx, t, sameSerials, &serials{[]int64{1<<53 + 1}})
	comesBack(ctx, t, sameSpectrum, []complex128{1 + 2i})
	comesBack(ctx, t, sameFraction, big.NewRat(1, 3))
	got, err := raygo.Get(ctx, sameChecked.Remote(ctx, checked{errors.New("bad row")}))
	if err != nil || got.Err == nil || got.Err.Error() != "bad row" {
		t.Errorf("an error in a field came back as %v, %v", got.Err, err)
	}
}

var (
	least      = raygo.Func1(leastFn)
	firstBatch = raygo.Func1(firstBatchFn)
	keptBatch  []float64
	keptNumber float64
)

func leastFn(_ context.Context, numbers []float64) (float64, error) {
	slices.Sort(numbers)
	return numbers[0], nil
}

// firstBatchFn returns the first number of its worker's first batch: as it was, and as it is now.
func firstBatchFn(_ context.Context, batch []float64) ([2]float64, error) {
	if keptBatch == nil {
		keptBatch, keptNumber = batch, batch[0]
	}
	return [2]float64{keptNumber, keptBatch[0]}, nil
}

func TestSortingASliceLeavesItsObjectAlone(t *testing.T) {
	ctx := peertest.Run(t, node.Config{CPUs: 1})
	for _, size := range []int{100, 2000, 20_000} { // in a message, medium, and in the store
		ref, err := raygo.Put(ctx, append(slices.Repeat([]float64{2}, size), 1))
		if err != nil {
			t.Fatal(err)
		}
		if got, err := raygo.Get(ctx, least.RemoteArgs(ctx, ref)); got != 1 {
			t.Fatalf("the least of %d numbers: %v, %v", size, got, err)
		}
		for range 2 {
			numbers, err := raygo.Get(ctx, ref)
			if err != nil || numbers[0] != 2 {
				t.Fatalf("the object of %d numbers has changed: %v", size, err)
			}
			slices.Sort(numbers)
		}
	}
}

func TestASliceThatAWorkerKeepsHasItsOwnNumbers(t *testing.T) {
	ctx := peertest.Run(t, node.Config{CPUs: 1})
	for i := range 20 {
		batch, err := raygo.Put(ctx, slices.Repeat([]float64{float64(1 + i)}, 50_000))
		if err != nil {
			t.Fatal(err)
		}
		if kept, err := raygo.Get(ctx, firstBatch.RemoteArgs(ctx, batch)); err != nil || kept[0] != kept[1] {
			t.Fatalf("batch %d: %v has become %v, %v", i, kept[0], kept[1], err)
		}
		raygo.Release(batch) // The next batch may get its memory.
	}
}

var (
	daysOf     = raygo.Func1(daysOfFn)
	splitDays  = raygo.Func2(splitDaysFn)
	countDays  = raygo.Func1(countDaysFn)
	mergeDays  = raygo.Func1(mergeDaysFn)
	knownDays  = raygo.Func2(knownDaysFn)
	zonesOfDay = map[string]*time.Location{
		"local":      time.Local,
		"registered": raygo.RegisterZone(time.FixedZone("JST", 9*3600)),
	}
)

const daysInApril = 30

func daysOfFn(_ context.Context, zone string) (days []time.Time, _ error) {
	for day := range daysInApril {
		days = append(days, time.Date(2026, 4, 1+day, 0, 0, 0, 0, zonesOfDay[zone]))
	}
	return days, nil
}

func splitDaysFn(ctx context.Context, zone string, n int) ([][]time.Time, error) {
	days, _ := daysOfFn(ctx, zone)
	return raygo.SplitByKey(days, n, func(day time.Time) time.Time { return day })
}

func countDaysFn(_ context.Context, pieces [][]time.Time) (map[time.Time]int, error) {
	counts := map[time.Time]int{}
	for _, day := range slices.Concat(pieces...) {
		counts[day]++
	}
	return counts, nil
}

func mergeDaysFn(_ context.Context, parts []map[time.Time]int) (map[time.Time]int, error) {
	counts := map[time.Time]int{}
	for _, part := range parts {
		for day, n := range part {
			counts[day] += n
		}
	}
	return counts, nil
}

func knownDaysFn(_ context.Context, days []time.Time, counts map[time.Time]int) (sum int, _ error) {
	for _, day := range days {
		sum += counts[day]
	}
	return sum, nil
}

// A job with a namespace encodes its values so that other builds can read them.
func TestTimesOfDifferentProcessesAreEqualKeys(t *testing.T) {
	p := peertest.Start(t, node.Config{CPUs: 2})
	for name, opts := range map[string][]raygo.InitOption{"plain": nil, "namespace": {raygo.Namespace("shop")}} {
		t.Run(name, func(t *testing.T) {
			ctx, inNewProcess := p.DriverFor(t, opts...), splitDays.Options(raygo.MaxCalls(1))
			for zone := range zonesOfDay {
				var parts []raygo.Ref[map[time.Time]int]
				for _, partition := range raygo.Shuffle(ctx, inNewProcess, []string{zone, zone}, 4) {
					parts = append(parts, countDays.RemoteArgs(ctx, partition))
				}
				merged := raygo.Reduce(ctx, mergeDays, parts)
				counts, err := raygo.Get(ctx, merged)
				days, _ := daysOfFn(ctx, zone)
				if here, _ := knownDaysFn(ctx, days, counts); len(counts) != daysInApril || here != 2*daysInApril {
					t.Errorf("%s: %d keys, under which the caller finds %d rows; %v", zone, len(counts), here, err)
				}
				there, err := raygo.Get(ctx, knownDays.RemoteArgs(ctx, daysOf.Remote(ctx, zone), merged))
				if there != 2*daysInApril {
					t.Errorf("%s: a task finds %d rows, %v", zone, there, err)
				}
			}
		})
	}
}
