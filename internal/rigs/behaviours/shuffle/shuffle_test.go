//go:build slow

package shuffle

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"runtime"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

func TestMain(m *testing.M) {
	if os.Getenv("RAYGO_WORKER_FD") != "" {
		_, _, err := raygo.Init(context.Background())
		panic(err) // a worker's Init does not return
	}
	os.Exit(m.Run())
}

var (
	split = raygo.Func3(splitFn, raygo.MaxRetries(0))
	merge = raygo.Func2(mergeFn, raygo.MaxRetries(0))
)

// splitFn is what one mapper has for each of n reducers, size bytes each.
func splitFn(_ context.Context, mapper, n, size int) ([][]byte, error) {
	out := make([][]byte, n)
	for i := range out {
		out[i] = make([]byte, size)
		binary.LittleEndian.PutUint64(out[i], uint64(mapper))
		binary.LittleEndian.PutUint64(out[i][size-8:], uint64(i))
	}
	return out, nil
}

// mergeFn checks that it has its part of every mapper.
func mergeFn(_ context.Context, reducer int, parts [][]byte) (int, error) {
	for i, p := range parts {
		m, r := binary.LittleEndian.Uint64(p), binary.LittleEndian.Uint64(p[len(p)-8:])
		if int(m) != i || int(r) != reducer {
			return 0, fmt.Errorf("part %d of reducer %d is part %d of reducer %d", i, reducer, m, r)
		}
	}
	return len(parts), nil
}

// behaviour 149: a shuffle of ten times what the stores of all peers hold. What has no room
// goes to disk and comes back; copies go, and are brought again. No task may run twice.
func TestShuffleOfTenTimesTheStores(t *testing.T) {
	for n := 2; n <= 5; n++ {
		t.Run(fmt.Sprint(n, " peers"), func(t *testing.T) {
			if n > 2 {
				testmode.OnlyLong(t) // the same with more peers, and half a minute for each size
			}
			const store, part = 16 << 20, 128 << 10
			reducers := 24 * n // each takes 6.7 MiB
			mappers := 10 * n * store / (reducers * part)
			c := peertest.Cluster(t, n,
				peertest.Options{CPUs: 2, Args: []string{"--object-store-memory", fmt.Sprint(store)}})
			ctx, cancel := context.WithTimeout(c.Peer(0).Driver(), 5*time.Minute)
			defer cancel()
			shares := make([][]raygo.Ref[[]byte], reducers)
			for m := range mappers {
				for i, r := range raygo.Unpack(split.Options(raygo.NumReturns(reducers)).Remote(ctx, m,
					reducers, part)) {
					shares[i] = append(shares[i], r)
				}
			}
			var merged []raygo.Ref[int]
			for i, s := range shares {
				merged = append(merged, merge.RemoteArgs(ctx, raygo.Val(i), raygo.All(s)))
			}
			got, err := raygo.GetAll(ctx, merged)
			if err != nil {
				t.Fatal(err)
			}
			for i, k := range got {
				if k != mappers {
					t.Errorf("reducer %d had %d of %d parts", i, k, mappers)
				}
			}
			runtime.KeepAlive(shares) // none was released
			checkTraffic(t, c, uint64(mappers*reducers*part))
		})
	}
}

// checkTraffic checks that the disks had no more to do than needed: each value is written
// once at most, and read back once by the task that takes it.
func checkTraffic(t *testing.T, c *peertest.Processes, made uint64) {
	t.Helper()
	var nodes ipc.Rows[ipc.NodeRow]
	c.Peer(0).Ask(&ipc.Query{Op: ipc.QueryNodes}, &nodes)
	var spilled, restored uint64
	for _, n := range nodes.Rows {
		spilled, restored = spilled+uint64(n.Store.SpilledEver), restored+uint64(n.Store.Restored)
	}
	if spilled == 0 || spilled > made || restored > made {
		t.Errorf("of %d MiB %d were written to disk and %d read back", made>>20, spilled>>20, restored>>20)
	}
}
