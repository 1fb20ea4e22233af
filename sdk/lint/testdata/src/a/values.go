package a

import (
	"context"
	"iter"
	"math/big"
	"regexp"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

type day time.Time

type set struct{ words []string }

var _ = raygo.RegisterCodec(
	func(s *set) ([]string, error) { return s.words, nil },
	func(words []string) (*set, error) { return &set{words}, nil })

type ordinary struct {
	Err     error
	Z       complex128
	Third   *big.Rat
	Pattern *regexp.Regexp
	Day     day
	Set     *set
	Secret  string   `json:"-"`
	Done    chan int `cbor:"-"`
}

type job struct {
	Steps []struct{ Run func() }
	Done  chan int `json:"-"`
}

type reading struct {
	time.Time
	watts int
}

func same[T any](_ context.Context, v T) (T, error) { return v, nil }

func readings(context.Context) iter.Seq2[reading, error] { return nil }

var (
	_ = raygo.Func1(same[ordinary])
	_ = raygo.Func1(same[job]) // want `job.Steps.Run: a func\(\) cannot be sent` `job.Done: a chan int cannot`
	_ = raygo.Gen0(readings)   // want `field watts of reading is not exported`
)

func put(ctx context.Context) {
	raygo.Put(ctx, order{}) // want `order.Items: field weight of item`
}
