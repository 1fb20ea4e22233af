// Both has Go functions for Python to call, and calls Python when it is the driver.
package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"

	raygo "github.com/raygo/raygo/sdk"
)

type Box struct {
	Name string
	Size int
}

func Grow(_ context.Context, b Box, by int) (Box, error) {
	if by < 0 {
		return b, errors.New("boxes do not shrink")
	}
	return Box{b.Name, b.Size + by}, nil
}

func Split(_ context.Context, b []byte, v []float32) (raygo.Tuple2[[]byte, []float32], error) {
	return raygo.Tuple2[[]byte, []float32]{A: b, B: v}, nil
}

func Count(_ context.Context, n int) iter.Seq2[int, error] {
	return func(yield func(int, error) bool) {
		for i := 0; i < n && yield(i, nil); i++ {
		}
	}
}

func Zeros(_ context.Context, n int) ([]float32, error) { return make([]float32, n), nil }

// Label has a field that Go gets and Python does not.
type Label struct {
	Box
	Secret string `json:"-"`
}

func Labelled(context.Context) (Label, error) { return Label{Box{"b", 5}, "secret"}, nil }

var (
	labelled = raygo.Func0(Labelled)
	unlabel  = raygo.Python1[Label, Box]("functions.back")

	_, _, _ = raygo.Func2(Grow), raygo.Func2(Split), raygo.Gen1(Count)
	zeros   = raygo.Func1(Zeros)

	shift = raygo.Python1[[]float32, []float64]("functions.shift")
	wrong = raygo.Python1[[]float32, []int32]("functions.shift")
	back  = raygo.Python1[Box, Box]("functions.back")
	words = raygo.PythonGen1[string, string]("functions.words")

	sample = raygo.Python0[int]("functions.sample_version")
)

func main() {
	raygo.Main(func(ctx context.Context) error {
		v, err := raygo.Get(ctx, shift.RemoteArgs(ctx, zeros.Remote(ctx, 1<<20)))
		if err != nil {
			return err
		}
		fmt.Println(len(v), v[0])
		fmt.Println(raygo.Get(ctx, shift.Remote(ctx, []float32{1, 2})))
		fmt.Println(raygo.Get(ctx, back.Remote(ctx, Box{"a", 1})))
		for word, err := range words.Remote(ctx, "x y").Values(ctx) {
			fmt.Println(word, err)
		}
		fmt.Println(raygo.Get(ctx, sample.Options(raygo.PythonPackages(os.Args[1:]...)).Remote(ctx)))
		fmt.Println(raygo.Get(ctx, wrong.Remote(ctx, []float32{1})))
		fmt.Println(raygo.Get(ctx, raygo.Python0[int]("functions.absent").Remote(ctx)))
		label := labelled.Remote(ctx)
		fmt.Println(raygo.Get(ctx, label))
		fmt.Println(raygo.Get(ctx, unlabel.RemoteArgs(ctx, label)))
		return nil
	}, raygo.PythonDir("."))
}
