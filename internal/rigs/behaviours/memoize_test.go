package behaviours

import (
	"context"
	"crypto/rand"
	"strconv"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var draw = raygo.Func1(drawFn, raygo.Memoize())

func drawFn(context.Context, map[string]int) (string, error) { return rand.Text(), nil }

// Go iterates over a map in another order each time.
func TestAMemoizedCallWithAnEqualMapRunsOnce(t *testing.T) {
	ctx := peertest.Run(t, node.Config{CPUs: 1})
	settings := map[string]int{}
	for i := range 100 {
		settings[strconv.Itoa(i)] = i
	}
	results := map[string]bool{}
	for range 3 {
		result, err := raygo.Get(ctx, draw.Remote(ctx, settings))
		if err != nil {
			t.Fatal(err)
		}
		results[result] = true
	}
	if len(results) != 1 {
		t.Errorf("it ran %d times", len(results))
	}
}

func TestBadInputsFailTheCall(t *testing.T) {
	ctx := peertest.Run(t, node.Config{CPUs: 1})
	for want, options := range map[string][]raygo.Option{
		"the option MemoizeVersion": {raygo.Inputs()},
		"not a local path":          {raygo.MemoizeVersion("v1"), raygo.Inputs("s3://bucket/key")},
	} {
		_, err := raygo.Get(ctx, draw.Options(options...).Remote(ctx, nil))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
