// Command graphs runs two graphs of sdk/python/benchmarks/graphs.py from Go. That script makes the
// hosts and measures. It writes a graph's name on a line, and gets the line back when the graph is done.
package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

const (
	taskTime  = 100 * time.Millisecond
	blockSize = 4 << 20
)

type block = raygo.Ref[[]uint64]

var (
	slots = flag.Int("slots", 8, "the number of CPUs in the cluster")

	load  = raygo.Func1(loadFn)
	step  = raygo.Func1(stepFn)
	merge = raygo.Func2(mergeFn)
	idle  = raygo.Func0(idleFn)
)

// work takes taskTime, and returns size random bytes.
func work(size int) ([]uint64, error) {
	end := time.Now().Add(taskTime)
	noise := make([]uint64, size/8)
	for i := range noise {
		noise[i] = rand.Uint64()
	}
	time.Sleep(time.Until(end))
	return noise, nil
}

func loadFn(_ context.Context, size int) ([]uint64, error) { return work(size) }

func stepFn(context.Context, []uint64) ([]uint64, error) { return work(blockSize) }

func mergeFn(_ context.Context, size int, _ [][]uint64) ([]uint64, error) { return work(size) }

func idleFn(ctx context.Context) (worker string, _ error) {
	time.Sleep(3 * taskTime)
	return fmt.Sprint(raygo.Info(ctx).Peer, os.Getpid()), nil
}

// startWorkers returns once the program has reached every host, and each CPU has had a worker.
func startWorkers(ctx context.Context) error {
	seen := map[string]bool{}
	for len(seen) < *slots {
		var calls []raygo.Ref[string]
		for range 4 * *slots {
			calls = append(calls, idle.Options(raygo.Strategy(raygo.Spread())).Remote(ctx))
		}
		workers, err := raygo.GetAll(ctx, calls)
		if err != nil {
			return err
		}
		for _, worker := range workers {
			seen[worker] = true
		}
	}
	return nil
}

func loadBlocks(ctx context.Context, n int) (blocks []block) {
	for range n {
		blocks = append(blocks, load.Remote(ctx, blockSize))
	}
	return blocks
}

// mergeEach merges every n neighbours into size bytes. It releases them, as Python does by itself.
func mergeEach(ctx context.Context, blocks []block, n, size int) (merged []block) {
	for neighbours := range slices.Chunk(blocks, n) {
		merged = append(merged, merge.RemoteArgs(ctx, raygo.Val(size), raygo.All(neighbours)))
	}
	for _, b := range blocks {
		raygo.Release(b)
	}
	return merged
}

func chains(ctx context.Context) error {
	blocks := loadBlocks(ctx, 6**slots)
	for range 3 {
		for i, b := range blocks {
			blocks[i] = step.RemoteArgs(ctx, b)
			raygo.Release(b)
		}
	}
	_, err := raygo.GetAll(ctx, mergeEach(ctx, blocks, 1, 8))
	return err
}

func tree(ctx context.Context) error {
	level := loadBlocks(ctx, 16**slots)
	for len(level) > 2 {
		level = mergeEach(ctx, level, 2, blockSize)
	}
	_, err := raygo.GetAll(ctx, mergeEach(ctx, level, 2, 8))
	return err
}

func serve(ctx context.Context) error {
	graphs := map[string]func(context.Context) error{"start": startWorkers, "chains": chains, "tree": tree}
	names := bufio.NewScanner(os.Stdin)
	for names.Scan() {
		graph := graphs[names.Text()]
		if graph == nil {
			return fmt.Errorf("there is no graph %q: use start, chains or tree", names.Text())
		}
		if err := graph(ctx); err != nil {
			return fmt.Errorf("run %s: %w", names.Text(), err)
		}
		fmt.Println(names.Text())
	}
	return names.Err()
}

func main() {
	flag.Parse()
	raygo.Main(serve)
}
