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
	meter chan int
}

func same[T any](_ context.Context, v T) (T, error) { return v, nil }

func readings(context.Context) iter.Seq2[reading, error] { return nil }

var (
	_ = raygo.Func1(same[ordinary])
	_ = raygo.Func1(same[job]) // want `job.Steps.Run: a func\(\) cannot be sent`
	_ = raygo.Gen0(readings)   // want `reading.meter: a chan int cannot`
)

func put(ctx context.Context) {
	raygo.Put(ctx, order{}) // want `order.Items.done: a chan int` `order.once: a sync.Once`
}
