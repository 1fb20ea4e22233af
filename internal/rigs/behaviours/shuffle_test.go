package behaviours

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
)

var (
	numeral    = raygo.Func1(numeralFn)
	joinTexts  = raygo.Func1(joinTextsFn)
	splitWords = raygo.Func2(splitWordsFn)
	tallyWords = raygo.Func1(tallyWordsFn)
)

func numeralFn(_ context.Context, n int) (string, error) { return fmt.Sprint(n, " "), nil }

func joinTextsFn(_ context.Context, ts []string) (string, error) { return strings.Join(ts, ""), nil }

func splitWordsFn(_ context.Context, text string, n int) ([][]string, error) {
	if text == "bad" {
		return nil, errKnown
	}
	return raygo.SplitByKey(strings.Fields(text), n, strings.ToLower)
}

func tallyWordsFn(_ context.Context, pieces [][]string) (string, error) {
	counts := map[string]int{}
	for _, word := range slices.Concat(pieces...) {
		counts[word]++
	}
	var text strings.Builder
	for word, n := range counts {
		fmt.Fprintf(&text, "%s=%d ", word, n)
	}
	return text.String(), nil
}

func TestReduceKeepsTheOrder(t *testing.T) {
	ctx := peertest.Run(t, node.Config{})
	var refs []raygo.Ref[string]
	var want strings.Builder
	for n := range 70 { // from no input to a tree of three levels
		if got, err := raygo.Get(ctx, raygo.Reduce(ctx, joinTexts, refs)); got != want.String() || err != nil {
			t.Fatalf("%d inputs: %q, %v", n, got, err)
		}
		refs = append(refs, numeral.Remote(ctx, n))
		fmt.Fprint(&want, n, " ")
	}
}

func TestShuffleBringsEqualKeysTogether(t *testing.T) {
	ctx := peertest.Run(t, node.Config{})
	tally := func(partitions []raygo.Partition[[]string]) (string, error) {
		var counts []raygo.Ref[string]
		for _, p := range partitions {
			counts = append(counts, tallyWords.RemoteArgs(ctx, p))
		}
		text, err := raygo.Get(ctx, raygo.Reduce(ctx, joinTexts, counts))
		return strings.Join(slices.Sorted(strings.FieldsSeq(text)), " "), err
	}
	inNewProcess := splitWords.Options(raygo.MaxCalls(1))
	for _, n := range []int{1, 20} {
		for want, partitions := range map[string][]raygo.Partition[[]string]{
			"a=3 b=2 c=1": raygo.Shuffle(ctx, inNewProcess, []string{"a b a", "", "c b a"}, n),
			"7=2 8=1":     raygo.ShuffleRefs(ctx, splitWords, raygo.Map(ctx, numeral, []int{7, 8, 7}), n),
			"":            raygo.Shuffle(ctx, splitWords, nil, n),
		} {
			if got, err := tally(partitions); got != want || err != nil {
				t.Errorf("%d partitions: %q, %v; want %q", n, got, err, want)
			}
		}
		if _, err := tally(raygo.Shuffle(ctx, splitWords, []string{"a", "bad"}, n)); !errors.Is(err, errKnown) {
			t.Errorf("with a failed input: %v", err)
		}
	}
	if _, err := tally(raygo.Shuffle(t.Context(), splitWords, []string{"a"}, 2)); !errors.Is(err, raygo.ErrNoSession) {
		t.Errorf("without a session: %v", err)
	}
}
