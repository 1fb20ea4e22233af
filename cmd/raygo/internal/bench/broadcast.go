package bench

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"strconv"

	"github.com/raygo/raygo/cmd/raygo/internal/fleet"
	raygo "github.com/raygo/raygo/sdk"
)

// broadcast measures n peers reading one of the driver's values at once. The second workload
// reports how many copies the driver's peer sent.
func broadcast(n int, o *Options) []workload {
	size := 256 << 20
	switch {
	case o.Quick:
		size = 32 << 20
	case o.Full:
		size = 1 << 30
	}
	name := fmt.Sprintf("broadcast_%s_%d_peers", mib(size), n)
	copies := 0.0
	measure := func(ctx context.Context, st *stage) (gbs float64, err error) {
		w, err := st.world(ctx, n)
		if err != nil {
			return 0, err
		}
		gbs, copies, err = w.broadcast(ctx, size)
		return gbs, err
	}
	return []workload{
		{
			name: name, what: "a value of the driver's, read and summed by a task on each peer at once; " +
				"bytes of all copies", unit: "GB/s", higher: true, most: 3,
			beside: "copy of one over a plain TLS socket",
			run:    measure,
			floor:  func(ctx context.Context, st *stage) (float64, error) { return st.bareCopy(ctx, size) },
		},
		{
			name: name + "_source", what: "what the driver's peer sent in the last of those, in copies",
			unit: "copies", most: 1,
			target: target{value: 2.5},
			run: func(ctx context.Context, st *stage) (_ float64, err error) {
				if copies == 0 { // this row was asked for alone
					_, err = measure(ctx, st)
				}
				return copies, err
			},
		},
	}
}

// uniqueBytes returns a value that no earlier run has sent. Equal arguments would share one object.
func uniqueBytes(size int) []byte {
	value := make([]byte, size)
	for i := 0; i+8 <= size; i += 512 {
		binary.LittleEndian.PutUint64(value[i:], rand.Uint64())
	}
	return value
}

// mib formats a size in bytes as whole MiB or GiB, for a workload's name.
func mib(size int) string {
	if size >= 1<<30 {
		return strconv.Itoa(size>>30) + "GiB"
	}
	return strconv.Itoa(size>>20) + "MiB"
}

// broadcast runs one broadcast. It returns the rate, and how many copies the driver's peer sent.
func (w *world) broadcast(ctx context.Context, size int) (gbs, copies float64, err error) {
	value := uniqueBytes(size)
	want, err := checksum(ctx, value)
	if err != nil {
		return 0, 0, err
	}
	ref, err := raygo.Put(w.ctx, value)
	if err != nil {
		return 0, 0, err
	}
	defer raygo.Release(ref)
	source := w.fleet.Peers()[0]
	before, err := served(ctx, source)
	if err != nil {
		return 0, 0, err
	}
	gbs, err = gbPerSecond(size*len(w.peers), func() error {
		refs := make([]raygo.Ref[uint32], len(w.peers))
		for i, p := range w.peers {
			refs[i] = checksumFunc.Options(on(p)).RemoteArgs(w.ctx, ref)
		}
		sums, err := raygo.GetAll(w.ctx, refs)
		if err != nil {
			return err
		}
		for _, s := range sums {
			if s != want {
				return errWrong
			}
		}
		return nil
	})
	if err != nil {
		return 0, 0, err
	}
	after, err := served(ctx, source)
	return gbs, float64(after-before) / float64(size), err
}

// joinWorkload times a new peer from its start until it has run a task that needs its custom
// resource.
func joinWorkload() workload {
	made := 0
	return workload{
		name: "join_to_first_task",
		what: "from a new peer's start to the result of a task that waits for it, with fetching the program",
		unit: "ms", most: 5, target: target{value: 2000}, beside: "fork and exec of this binary to its first message",
		run: func(ctx context.Context, st *stage) (float64, error) {
			w, err := st.world(ctx, 2)
			if err != nil {
				return 0, err
			}
			made++
			resource := fmt.Sprint("newcomer", made)
			ref := smallFunc.Options(raygo.Resource(resource, 1)).Remote(w.ctx, 3)
			var p *fleet.Peer
			defer func() {
				if p != nil {
					w.fleet.Remove(p) // after the clock has stopped
				}
			}()
			return millis(func() (err error) {
				p, err = w.fleet.Add(ctx, resource)
				if err != nil {
					return err
				}
				if v, err := raygo.Get(w.ctx, ref); err != nil || v != 3 {
					return wrong(err)
				}
				return nil
			})
		},
		floor: execFloor,
	}
}
