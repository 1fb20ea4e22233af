package main

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// tally counts keys that different tasks have made.
type tally struct {
	Keys map[any]int
	Days map[time.Time]int
}

var (
	countKeys    = raygo.Func1(countKeysFn, raygo.Strategy(raygo.Spread()))
	mergeTallies = raygo.Func1(mergeTalliesFn)

	india = raygo.RegisterZone(time.FixedZone("IST", 19800))
)

const tallies, days = 12, 5

func countKeysFn(_ context.Context, seed uint64) (tally, error) {
	d := draw{rand.New(rand.NewPCG(seed, 0))}
	t := tally{map[any]int{}, map[time.Time]int{}}
	for _, keyType := range keyTypes {
		t.Keys[d.value(keyType).Interface()]++
	}
	for day := range days {
		t.Days[time.Date(2026, 4, 1+day, 0, 0, 0, 0, india)]++
	}
	return t, nil
}

func mergeTalliesFn(_ context.Context, parts []tally) (tally, error) {
	sum := tally{map[any]int{}, map[time.Time]int{}}
	for _, part := range parts {
		for key, n := range part.Keys {
			sum.Keys[key] += n
		}
		for day, n := range part.Days {
			sum.Days[day] += n
		}
	}
	return sum, nil
}

func checkKeys(ctx context.Context, seed uint64) error {
	got, err := raygo.Get(ctx,
		raygo.Reduce(ctx, mergeTallies, raygo.Map(ctx, countKeys, slices.Repeat([]uint64{seed}, tallies))))
	if err != nil {
		return err
	}
	one, _ := countKeysFn(ctx, seed)
	want, _ := mergeTalliesFn(ctx, slices.Repeat([]tally{one}, tallies))
	perDay := slices.Collect(maps.Values(got.Days))
	if !maps.Equal(got.Keys, want.Keys) || !slices.Equal(perDay, slices.Repeat([]int{tallies}, days)) {
		return fmt.Errorf("the keys of %d tasks add up to\n%v, want\n%v", tallies, got, want)
	}
	return nil
}
