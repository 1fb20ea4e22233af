//go:build slow

package sitetest

import (
	"bytes"
	"context"
	"fmt"
	"hash/crc32"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

const repeatedCalls = 12

// repetition describes calls that all have an equal argument.
type repetition struct {
	Size   int
	Reader string
	// OneByOne waits for each call, Puts makes a new Put for each, and Changes alters one byte for each.
	OneByOne, Puts, Changes bool
}

func slowSumFn(_ context.Context, _ int, b []byte) (uint32, error) {
	time.Sleep(3 * time.Second)
	return crc32.ChecksumIEEE(b), nil
}

func repeatFn(ctx context.Context, r repetition) (int, error) {
	value, call := make([]byte, r.Size), slowSum.Options(raygo.Strategy(raygo.NodeAffinity(r.Reader, false)))
	var refs []raygo.Ref[uint32]
	var want []uint32
	for n := range repeatedCalls {
		if r.Changes {
			value[r.Size/8]++
		}
		want = append(want, crc32.ChecksumIEEE(value))
		if r.Puts {
			put, err := raygo.Put(ctx, value)
			if err != nil {
				return 0, err
			}
			refs = append(refs, call.RemoteArgs(ctx, raygo.Val(n), put))
			raygo.Release(put)
		} else {
			refs = append(refs, call.Remote(ctx, n, value))
		}
		if r.OneByOne {
			raygo.Get(ctx, refs[n])
		}
	}
	sums, err := raygo.GetAll(ctx, refs)
	if err == nil && !slices.Equal(sums, want) {
		err = fmt.Errorf("the calls got values with the checksums %x, want %x", sums, want)
	}
	return len(sums), err
}

// clearFirstFn reports whether its second argument is untouched by a change of the first.
func clearFirstFn(_ context.Context, a, b []byte) (bool, error) {
	clear(a)
	return bytes.Equal(b, mediumOf(1)), nil
}

// leaveEqualFn leaves calls behind that cannot read their common argument before a minute is over.
func leaveEqualFn(ctx context.Context) (refs mediumRefs, _ error) {
	late := lateBytes.Remote(ctx, time.Minute)
	for range repeatedCalls {
		refs = append(refs, firstOf.RemoteArgs(ctx, raygo.Val(mediumOf(1)), late))
	}
	return refs, nil
}

var (
	slowSum    = raygo.Func2(slowSumFn)
	repeat     = raygo.Func1(repeatFn)
	clearFirst = raygo.Func2(clearFirstFn)
	leaveEqual = raygo.Func0(leaveEqualFn)
)

func TestEqualArgumentsAreNotSentAgainAndAreFreed(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first")
		got(ctx, s, slowSum.Options(s.onlyAt("third")).Remote(ctx, 0, nil))
		check := func(caller string, r repetition) {
			before := s.Sent(caller, "third")
			if caller == "first" {
				_, err := repeatFn(ctx, r)
				s.check(err)
			} else {
				got(ctx, s, repeat.Options(s.onlyAt(caller)).Remote(ctx, r))
			}
			want := int64(2) // The first copy may be gone, or have been inside a message.
			if caller == "first" && r.Size >= 1<<20 && !r.OneByOne {
				want = 1
			}
			if copies := (s.Sent(caller, "third") - before) / int64(r.Size); copies > want && !r.Changes {
				t.Errorf("%+v: %s has sent %d copies, want %d", r, caller, copies, want)
			}
			time.Sleep(10 * time.Second)
			var memory ipc.MemoryReport
			s.ask(caller, ipc.Query{Op: ipc.QueryMemory}, &memory)
			if memory.Store.Used > 0 {
				t.Errorf("%+v from %s: %d bytes are still stored", r, caller, memory.Store.Used)
			}
		}
		for i, r := range []repetition{{}, {OneByOne: true}, {Puts: true}, {Changes: true}} {
			for _, size := range []int{96 << 10, 1 << 20} {
				r.Size, r.Reader = size+i, s.id("third")
				check("first", r)
				check("second", r)
			}
		}
	})
}

func TestEqualMediumArgumentsCanBeChangedAndOutlastTheirCaller(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first")
		for range 3 {
			if !got(ctx, s, clearFirst.Options(s.onlyAt("third")).Remote(ctx, mediumOf(1), mediumOf(1))) {
				t.Error("a change of one argument shows in an equal one")
			}
		}
		refs := got(ctx, s, leaveEqual.Options(s.onlyAt("second")).Remote(ctx))
		s.Crash("second")
		for _, ref := range refs {
			if !bytes.Equal(got(ctx, s, ref), mediumOf(1)) {
				t.Error("a call got other bytes")
			}
		}
	})
}
