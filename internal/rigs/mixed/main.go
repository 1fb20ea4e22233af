// Command mixed checks a cluster that has a peer of another architecture than its own. .ci/arm64 runs it.
//
// With a build for that peer in $RAYGO_BINARIES, tasks must run there, and values must arrive unchanged. Without one,
// tasks must stay away, and one that insists must be told why.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

const own = runtime.GOOS + "/" + runtime.GOARCH

var (
	platformOf = raygo.Func0(platform)
	negatedOf  = raygo.Func1(negated)
)

func platform(context.Context) (string, error) { return own, nil }

func negated(_ context.Context, values []float64) ([]float64, error) {
	out := make([]float64, len(values))
	for i, v := range values {
		out[i] = -v
	}
	return out, nil
}

func main() {
	raygo.Main(func(ctx context.Context) error {
		other, err := awaitOtherPeer(ctx)
		if err != nil {
			return err
		}
		if os.Getenv(raygo.BinariesEnv) == "" {
			return staysAway(ctx, other)
		}
		return runsThere(ctx, other)
	})
}

func awaitOtherPeer(ctx context.Context) (*raygo.NodeInfo, error) {
	for ; ; time.Sleep(100 * time.Millisecond) {
		nodes, err := raygo.Nodes(ctx)
		if err != nil {
			return nil, err
		}
		if i := slices.IndexFunc(nodes, func(n raygo.NodeInfo) bool { return n.Alive && n.Platform != own }); i >= 0 {
			return &nodes[i], nil
		}
	}
}

func at(peer *raygo.NodeInfo) raygo.Option { return raygo.Strategy(raygo.NodeAffinity(peer.ID, false)) }

func runsThere(ctx context.Context, other *raygo.NodeInfo) error {
	ran, err := raygo.Get(ctx, platformOf.Options(at(other)).Remote(ctx))
	if err != nil {
		return err
	}
	if ran != other.Platform {
		return fmt.Errorf("the task for %s ran as %s", other.Platform, ran)
	}
	for _, n := range []int{10, 5_000, 1_000_000} { // in a message, from store to store, and in shared memory
		values := make([]float64, n)
		for i := range values {
			values[i] = float64(i) / 3
		}
		there := negatedOf.Options(at(other)).Remote(ctx, values)
		back, err := raygo.Get(ctx, there)
		if err != nil {
			return err
		}
		if !slices.EqualFunc(values, back, func(sent, got float64) bool { return got == -sent }) {
			return fmt.Errorf("%d numbers have come back changed", n)
		}
	}
	fmt.Printf("%s ran tasks on %s, whose isolation is %s\n", own, other.Platform, other.Tier)
	return nil
}

func staysAway(ctx context.Context, other *raygo.NodeInfo) error {
	var refs []raygo.Ref[string]
	for range 20 {
		refs = append(refs, platformOf.Options(raygo.Strategy(raygo.Spread())).Remote(ctx))
	}
	ran, err := raygo.GetAll(ctx, refs)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(ran, func(p string) bool { return p != own }) {
		return fmt.Errorf("the tasks ran as %v", ran)
	}
	_, err = raygo.Get(ctx, platformOf.Options(at(other), raygo.PendingTimeout(5*time.Second)).Remote(ctx))
	if err == nil || !strings.Contains(err.Error(), "raygo run --platform "+other.Platform) {
		return errors.Join(errors.New("a task for the other peer was not told which build it lacks"), err)
	}
	fmt.Printf("%s stayed off %s: %v\n", own, other.Platform, err)
	return nil
}
