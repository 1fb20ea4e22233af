// Command primes counts the primes below a limit, on whichever machines are free.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"

	raygo "github.com/raygo/raygo/sdk"
)

// Count is how many primes a range has, and which peer counted them.
type Count struct {
	Primes int64
	Peer   string
}

// CountPrimes is countPrimes as a remote function.
var CountPrimes = raygo.Func2(countPrimes)

func countPrimes(ctx context.Context, start, stop int64) (Count, error) {
	composite := make([]bool, stop-start)
	for n := int64(2); n*n < stop; n++ {
		for multiple := max(n, (start+n-1)/n) * n; multiple < stop; multiple += n {
			composite[multiple-start] = true
		}
	}
	count := Count{Peer: raygo.Info(ctx).Peer}
	for _, isComposite := range composite {
		if !isComposite {
			count.Primes++
		}
	}
	return count, nil
}

func main() { raygo.Main(run) }

func run(ctx context.Context) error {
	if len(os.Args) != 2 {
		return errors.New("usage: primes LIMIT")
	}
	limit, err := strconv.ParseInt(os.Args[1], 0, 64)
	if err != nil {
		return fmt.Errorf("read the limit: %w", err)
	}

	const step = 5_000_000
	var refs []raygo.Ref[Count]
	for start := int64(2); start < limit; start += step {
		refs = append(refs, CountPrimes.Remote(ctx, start, min(start+step, limit)))
	}
	counts, err := raygo.GetAll(ctx, refs)
	if err != nil {
		return err
	}

	var primes int64
	tasks := map[string]int{}
	for _, count := range counts {
		primes += count.Primes
		tasks[count.Peer]++
	}
	fmt.Printf("%d primes below %d\n", primes, limit)
	for peer, n := range tasks {
		fmt.Printf("%d tasks ran on %s\n", n, peer)
	}
	return nil
}
