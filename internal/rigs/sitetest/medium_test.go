//go:build slow

package sitetest

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

const (
	mediumSize = 64 << 10
	// mediumCount is far more values than a worker sends through the owner at first.
	mediumCount = 64
)

type mediumRefs = []raygo.Ref[[]byte]

func mediumOf(n int) []byte { return bytes.Repeat([]byte{byte(n)}, mediumSize) }

func mediumFn(_ context.Context, n int) ([]byte, error) { return mediumOf(n), nil }

func mediumItemsFn(context.Context) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		for n := range mediumCount {
			if !yield(mediumOf(n), nil) {
				return
			}
		}
	}
}

func mediumPutsFn(ctx context.Context) (refs mediumRefs, err error) {
	for n := range mediumCount {
		ref, err := raygo.Put(ctx, mediumOf(n))
		if err != nil {
			return nil, err
		}
		refs = append(refs, ref)
	}
	return refs, nil
}

// mediumCallsFn leaves calls behind that cannot read their arguments before a minute is over.
func mediumCallsFn(ctx context.Context) (refs mediumRefs, _ error) {
	late := lateBytes.Remote(ctx, time.Minute)
	for n := range mediumCount {
		refs = append(refs, firstOf.RemoteArgs(ctx, raygo.Val(mediumOf(n)), late))
	}
	return refs, nil
}

func firstOfFn(_ context.Context, first, _ []byte) ([]byte, error) { return first, nil }

// stage is an actor that takes medium values in their order.
type stage struct{ next int }

func newStageFn(context.Context) (*stage, error) { return &stage{}, nil }

func (st *stage) MarshalBinary() ([]byte, error) { return []byte{byte(st.next)}, nil }

func (st *stage) UnmarshalBinary(b []byte) error {
	st.next = int(b[0])
	return nil
}

func (*stage) make(_ context.Context, n int) ([]byte, error) { return mediumOf(n), nil }

func (st *stage) take(_ context.Context, b []byte) (int, error) {
	if !bytes.Equal(b, mediumOf(st.next)) {
		return 0, fmt.Errorf("value %d came in the place of %d", b[0], st.next)
	}
	clear(b) // A task may change an argument of this size.
	st.next++
	return st.next, nil
}

func (*stage) feed(ctx context.Context, to raygo.Actor[*stage]) (int, error) {
	var last raygo.Ref[int]
	for n := range mediumCount {
		last = stageTake.Remote(ctx, to, mediumOf(n))
	}
	return raygo.Get(ctx, last)
}

func (*stage) weigh(_ context.Context, b []byte) (int, error) { return len(b), nil }

// spray is feed for an actor that takes its calls in any order.
func (*stage) spray(ctx context.Context, to raygo.Actor[*stage]) (int, error) {
	var calls []raygo.Ref[int]
	for n := range mediumCount {
		calls = append(calls, stageWeigh.Remote(ctx, to, mediumOf(n)))
	}
	sizes, err := raygo.GetAll(ctx, calls)
	return len(sizes), err
}

var (
	medium      = raygo.Func1(mediumFn)
	mediumItems = raygo.Gen0(mediumItemsFn)
	mediumPuts  = raygo.Func0(mediumPutsFn)
	mediumCalls = raygo.Func0(mediumCallsFn)
	firstOf     = raygo.Func2(firstOfFn)
	newStage    = raygo.Actor0(newStageFn, raygo.NumCPUs(0))
	stageMake   = raygo.Method1((*stage).make)
	stageTake   = raygo.Method1((*stage).take)
	stageWeigh  = raygo.Method1((*stage).weigh)
	stageSpray  = raygo.Method1((*stage).spray)
	stageFeed   = raygo.Method1((*stage).feed)
)

func (s *site) onlyAt(name string) raygo.Option {
	return raygo.Strategy(raygo.NodeAffinity(s.id(name), false))
}

func eachMedium(call func(n int) raygo.Ref[[]byte]) (refs mediumRefs) {
	for n := range mediumCount {
		refs = append(refs, call(n))
	}
	return refs
}

// mediumSources returns each way to have medium values made at a peer.
func (s *site) mediumSources(ctx context.Context, at string) map[string]func() mediumRefs {
	tasks := func(opts ...raygo.Option) func() mediumRefs {
		return func() mediumRefs {
			return eachMedium(func(n int) raygo.Ref[[]byte] { return medium.Options(opts...).Remote(ctx, n) })
		}
	}
	return map[string]func() mediumRefs{
		"results with lineage":    tasks(raygo.Strategy(raygo.NodeAffinity(s.id(at), true))),
		"results of pinned tasks": tasks(s.onlyAt(at)),
		"results without retries": tasks(s.onlyAt(at), raygo.MaxRetries(0)),
		"results of an actor": func() mediumRefs {
			maker := newStage.Options(s.onlyAt(at)).Remote(ctx)
			return eachMedium(func(n int) raygo.Ref[[]byte] { return stageMake.Remote(ctx, maker, n) })
		},
		"parts": func() mediumRefs { return s.partsAt(ctx, at) },
		"puts":  func() mediumRefs { return got(ctx, s, mediumPuts.Options(s.onlyAt(at)).Remote(ctx)) },
		"items": func() (refs mediumRefs) {
			for ref, err := range mediumItems.Options(s.onlyAt(at), raygo.MaxRetries(0)).Remote(ctx).Refs(ctx) {
				s.check(err)
				refs = append(refs, ref)
			}
			return refs
		},
	}
}

// traffic returns the bytes that work puts on the links of a peer, as a multiple of mediumCount values.
func (s *site) traffic(at string, work func()) float64 {
	sent := func() (n int64) {
		for _, other := range s.names() {
			n += s.Sent(at, other) + s.Sent(other, at)
		}
		return n
	}
	before := sent()
	work()
	return float64(sent()-before) / (mediumCount * mediumSize)
}

func TestMediumResultsWithAKnownReaderGoAroundTheOwner(t *testing.T) {
	testmode.OnlyLong(t)
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		for _, opts := range [][]raygo.InitOption{nil, {raygo.Detached()}} {
			ctx, _ := s.mustSession("first", opts...)
			sources := s.mediumSources(ctx, "second")
			delete(sources, "puts") // The program gets the refs of these only once they are safe.
			delete(sources, "items")
			for name, source := range sources {
				reader := newStage.Options(s.onlyAt("third")).Remote(ctx)
				got(ctx, s, stageWeigh.Remote(ctx, reader, nil))
				share := s.traffic("first", func() {
					var last raygo.Ref[int]
					for _, ref := range source() {
						last = stageTake.RemoteArgs(ctx, reader, ref)
					}
					got(ctx, s, last)
				})
				if share > 0.2 {
					t.Errorf("%s, detached %t: the owner's links carried %.2f of their bytes", name, opts != nil, share)
				}
			}
		}
	})
}

func TestMediumValuesAreCopiedOnceUnlessLineageCanRebuildThem(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first")
		sources, input := s.mediumSources(ctx, "second"), put(ctx, s, mediumOf(0))
		sources["results with lineage back to a put"] = func() mediumRefs {
			task := firstOf.Options(raygo.Strategy(raygo.NodeAffinity(s.id("second"), true)))
			return eachMedium(func(int) raygo.Ref[[]byte] { return task.RemoteArgs(ctx, input, input) })
		}
		for name, source := range sources {
			want := 1.0
			if strings.HasPrefix(name, "results with lineage") {
				want = 0
			}
			share := s.traffic("second", func() {
				refs := s.seen(ctx, source())
				time.Sleep(5 * time.Second)
				runtime.KeepAlive(refs)
			})
			if share < want || share > want+0.2 {
				t.Errorf("%s: their maker sent %.2f of their bytes, want %.0f", name, share, want)
			}
		}
	})
}

func TestMediumArgumentsTravelOnceAndTogether(t *testing.T) {
	const latency = 10 * time.Millisecond
	runSite(t, hosts.Config{Link: hosts.Link{Latency: latency}}, func(s *site) {
		s.cluster("second", "third")
		for _, opts := range [][]raygo.InitOption{nil, {raygo.Detached()}} {
			ctx, _ := s.mustSession("first", opts...)
			for at, least := range map[string]float64{"second": 0, "third": 1} {
				from := newStage.Options(s.onlyAt("second")).Remote(ctx)
				to := newStage.Options(s.onlyAt(at)).Remote(ctx)
				// An actor that is still starting gets its calls through the owner.
				got(ctx, s, stageWeigh.Remote(ctx, to, nil))
				began := time.Now()
				share := s.traffic("second", func() { got(ctx, s, stageFeed.Remote(ctx, from, to)) })
				if took := time.Since(began); share > least+0.2 || took > mediumCount*2*latency {
					t.Errorf("to %s, detached %t: the bytes travelled %.2f times in %s", at, opts != nil, share, took)
				}
			}
		}
	})
}

func TestMediumArgumentsOfActorsWithCheckpointsGoAroundTheOwner(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first", raygo.Detached())
		from := newStage.Options(s.onlyAt("second"), raygo.Checkpoint(0)).Remote(ctx)
		to := newStage.Options(s.onlyAt("third"), raygo.Checkpoint(0)).Remote(ctx)
		if share := s.traffic("first", func() { got(ctx, s, stageFeed.Remote(ctx, from, to)) }); share > 0.2 {
			t.Errorf("the owner's links carried %.2f of their bytes", share)
		}
	})
}

// Each actor answers the other's calls while its own are under way.
func TestMediumArgumentsThatAreSoonReadReachNoDisk(t *testing.T) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first", raygo.Detached())
		a := newStage.Options(s.onlyAt("second"), raygo.MaxConcurrency(2)).Remote(ctx)
		b := newStage.Options(s.onlyAt("third"), raygo.MaxConcurrency(2)).Remote(ctx)
		_, err := raygo.GetAll(ctx, []raygo.Ref[int]{stageSpray.Remote(ctx, a, b), stageSpray.Remote(ctx, b, a)})
		s.check(err)
		if folders := s.savedFolders("second"); len(folders) > 0 {
			t.Errorf("there is %v", folders)
		}
	})
}

func TestAMediumResultThatTheDriverAwaitsTakesOneRoundTrip(t *testing.T) {
	const latency = 10 * time.Millisecond
	runSite(t, hosts.Config{Link: hosts.Link{Latency: latency}}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first")
		maker := newStage.Options(s.onlyAt("second")).Remote(ctx)
		got(ctx, s, stageTake.Remote(ctx, maker, mediumOf(0)))
		for n := range 10 {
			began := time.Now()
			got(ctx, s, stageMake.Remote(ctx, maker, n))
			if took := time.Since(began); took >= 4*latency {
				t.Errorf("call %d took %s", n, took)
			}
		}
	})
}

// Each peer dies in the moment in which the program hears of its values.
func TestMediumValuesOutlastTheirPeer(t *testing.T) {
	testmode.OnlyLong(t)
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.cluster("second", "third")
		check := func(ctx context.Context, name string, refs mediumRefs) {
			s.Kill("second")
			s.hasMedium(ctx, name, refs)
			for _, ref := range refs {
				raygo.Release(ref)
			}
			s.peer("second")
			s.whole("first", "second", "third")
		}
		for _, opts := range [][]raygo.InitOption{nil, {raygo.Detached()}} {
			ctx, _ := s.mustSession("first", opts...)
			for name, source := range s.mediumSources(ctx, "second") {
				check(ctx, name, s.seen(ctx, source()))
			}
			check(ctx, "arguments", got(ctx, s, mediumCalls.Options(s.onlyAt("second")).Remote(ctx)))
		}
	})
}

func TestTasksThatWaitAtAPeerFetchTheirArgumentsMeanwhile(t *testing.T) {
	const latency = 10 * time.Millisecond
	runSite(t, hosts.Config{Link: hosts.Link{Latency: latency}}, func(s *site) {
		s.cluster("second", "third")
		ctx, _ := s.mustSession("first")
		puts := eachMedium(func(n int) raygo.Ref[[]byte] { return put(ctx, s, mediumOf(n)) })
		reader, began := firstOf.Options(s.onlyAt("second")), time.Now()
		results := eachMedium(func(n int) raygo.Ref[[]byte] {
			return reader.RemoteArgs(ctx, raygo.Val([]byte{}), puts[n])
		})
		for _, ref := range results {
			got(ctx, s, ref)
		}
		if took := time.Since(began); took >= mediumCount*2*latency {
			t.Errorf("%d tasks on one CPU took %s, a round trip each", mediumCount, took)
		}
	})
}
