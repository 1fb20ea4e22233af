package behaviours

import (
	"context"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/rigs/peertest"
	"github.com/raygo/raygo/node"
	raygo "github.com/raygo/raygo/sdk"
	"github.com/raygo/raygo/simnet"
)

type prices map[int]int

// priceSeen is a price, and the address of the table that had it.
type priceSeen struct {
	Price int
	Table uint64
}

var (
	lookUp       = raygo.Func2(lookUpFn)
	getAndLookUp = raygo.Func2(getAndLookUpFn)
	readSlowly   = raygo.Func1(readSlowlyFn)
	// keptPrices keeps a new table from getting the address of an earlier one.
	keptPrices []prices
)

func lookUpFn(_ context.Context, table raygo.Shared[prices], item int) (priceSeen, error) {
	keptPrices = append(keptPrices, table.Value)
	return priceSeen{table.Value[item], uint64(reflect.ValueOf(table.Value).Pointer())}, nil
}

func getAndLookUpFn(ctx context.Context, tables []raygo.Ref[prices], item int) (priceSeen, error) {
	table, err := raygo.Get(ctx, raygo.AsShared(tables[0]))
	if err != nil {
		return priceSeen{}, err
	}
	return lookUpFn(ctx, table, item)
}

func TestAWorkerDecodesASharedValueOnce(t *testing.T) {
	simnet.Run(t, simnet.Config{Peers: 1, CPUsPerPeer: 1}, func(c *simnet.Cluster) {
		ctx := c.Driver(0)
		get := func(ref raygo.Ref[priceSeen]) priceSeen {
			seen, err := raygo.Get(ctx, ref)
			if err != nil {
				t.Fatal(err)
			}
			return seen
		}
		for _, size := range []int{10, 50_000} {
			table := prices{}
			for item := range size {
				table[item] = size + item
			}
			ref, err := raygo.Put(ctx, table)
			if err != nil {
				t.Fatal(err)
			}
			ask := func() priceSeen { return get(lookUp.RemoteArgs(ctx, raygo.AsShared(ref), raygo.Val(3))) }
			first, second, nested := ask(), ask(), get(getAndLookUp.Remote(ctx, []raygo.Ref[prices]{ref}, 3))
			if first.Price != size+3 || second != first || nested != first {
				t.Errorf("%d prices: three tasks saw %v, %v and %v", size, first, second, nested)
			}
			if seen := get(lookUp.Remote(ctx, raygo.Shared[prices]{Value: table}, 3)); seen.Price != size+3 {
				t.Errorf("%d prices by value: %v", size, seen)
			}
			time.Sleep(2 * time.Minute)
			if later := ask(); later.Price != first.Price || later.Table == first.Table {
				t.Errorf("%d prices: %v at first, and %v after a pause; want a new copy", size, first, later)
			}
		}
	})
}

// slowTable takes long to decode, however quick the machine is.
type slowTable struct{ data []byte }

func (s slowTable) MarshalBinary() ([]byte, error) { return s.data, nil }

func (s *slowTable) UnmarshalBinary(b []byte) error {
	time.Sleep(30 * time.Millisecond)
	s.data = b
	return nil
}

// readSlowlyFn returns what its worker has printed since its first call.
func readSlowlyFn(context.Context, slowTable) (string, error) {
	const name = "stderr-of-readSlowly"
	if !strings.Contains(os.Stderr.Name(), name) {
		file, err := os.CreateTemp("", name)
		if err != nil {
			return "", err
		}
		os.Stderr = file
	}
	printed, err := os.ReadFile(os.Stderr.Name())
	return string(printed), err
}

func TestAHintNamesCopiesThatOutweighTheirTasks(t *testing.T) {
	ctx := peertest.Run(t, node.Config{CPUs: 1})
	table, err := raygo.Put(ctx, slowTable{make([]byte, 1<<20)})
	var printed string
	for i := 0; i < 20 && err == nil; i++ {
		printed, err = raygo.Get(ctx, readSlowly.RemoteArgs(ctx, table))
	}
	if err != nil || strings.Count(printed, "raygo.Shared[behaviours.slowTable]") != 1 {
		t.Errorf("the worker printed %q, %v", printed, err)
	}
}
