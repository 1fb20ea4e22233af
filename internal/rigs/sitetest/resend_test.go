//go:build slow

package sitetest

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/testmode"
	raygo "github.com/raygo/raygo/sdk"
)

// outOfReach cuts a peer off, lets its program go on, and heals the network after a while.
func (s *site) outOfReach(name string, d time.Duration, meanwhile func()) {
	s.Partition([]string{name}, slices.DeleteFunc(s.names(), func(other string) bool { return other == name }))
	meanwhile()
	time.Sleep(d)
	s.Heal()
	time.Sleep(time.Minute)
}

func (s *site) attachedAt(name string, opts ...raygo.InitOption) context.Context {
	_, first := s.mustSession("second", raygo.Detached())
	s.check(first.Close())
	ctx, _ := s.mustSession(name, append(opts, raygo.Attach(first.JobID()))...)
	return ctx
}

func TestADriverSendsAgainWhatItsJobLacks(t *testing.T) {
	for _, who := range []string{"the first driver", "a later one"} {
		t.Run(who, func(t *testing.T) {
			runSite(t, hosts.Config{}, func(s *site) {
				s.cluster("second", "third")
				if who == "a later one" {
					s.sendsAgain(s.attachedAt("first"))
				} else {
					ctx, _ := s.mustSession("first", raygo.Detached())
					s.sendsAgain(ctx)
				}
			})
		})
	}
}

func (s *site) sendsAgain(ctx context.Context) {
	a := newTally.Options(raygo.Strategy(raygo.NodeAffinity(s.id("second"), false))).Remote(ctx)
	large := bytes.Repeat([]byte{7}, largeSize)
	var counts []raygo.Ref[int]
	var echoes []raygo.Ref[[]byte]
	var streams []*raygo.Stream[[]byte]
	work := func() {
		echoes = append(echoes, tallyEcho.Remote(ctx, a, large))
		streams = append(streams, tallyItems.Remote(ctx, a, 3))
		for range 3 {
			counts = append(counts, tallyNext.Remote(ctx, a))
			raygo.Release(tallyNext.Remote(ctx, a)) // the job keeps no trace of such a call
		}
	}
	for range 2 {
		work()
		time.Sleep(10 * time.Second)
		s.outOfReach("first", 3*time.Minute, work)
	}
	for i, ref := range counts {
		if n, err := raygo.Get(ctx, ref); n != 2*i+1 {
			s.T.Fatalf("call %d counts %d, %v", 2*i+1, n, err)
		}
	}
	s.counts(ctx, a, 2*len(counts)+1)
	for i, ref := range echoes {
		if got, err := raygo.Get(ctx, ref); !bytes.Equal(got, large) {
			s.T.Fatalf("large argument %d came back with %d bytes, %v", i, len(got), err)
		}
		items := 0
		for _, err := range streams[i].Values(ctx) {
			s.check(err)
			items++
		}
		if items != 3 {
			s.T.Fatalf("stream %d had %d items", i, items)
		}
		raygo.Release(ref)
	}
	time.Sleep(10 * time.Second)
	objects := 0
	for _, peer := range s.running {
		objects += peer.Account().Objects
	}
	if held := len(counts) + 1; objects != held {
		s.T.Fatalf("the job has %d objects, and the driver holds %d", objects, held)
	}
}

func TestAStreamThatCannotBeSentAgainIsLost(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		ctx := s.attachedAt("first", raygo.Reconnect(time.Hour))
		stream := tallyItems.Remote(ctx, newTally.Options(raygo.Resource("none", 1)).Remote(ctx), 1)
		time.Sleep(10 * time.Second)
		s.outOfReach("first", 13*time.Minute, func() {})
		var last error
		for _, err := range stream.Values(ctx) {
			last = err
		}
		s.failsWith(last, raygo.ErrObjectLost)
	})
}

func TestWhatCannotBeSentAgainIsLostAndNotReleased(t *testing.T) {
	testmode.OnlyLong(t)
	for why, away := range map[string]time.Duration{"MiB is not kept": 3 * time.Minute, "cut off": 13 * time.Minute} {
		t.Run(why, func(t *testing.T) {
			runSite(t, hosts.Config{}, func(s *site) {
				s.cluster("second", "third")
				ctx := s.attachedAt("first", raygo.Reconnect(time.Hour))
				time.Sleep(10 * time.Second)
				var ref raygo.Ref[[]byte]
				var err error
				s.outOfReach("first", away, func() { ref, err = raygo.Put(ctx, make([]byte, 33<<20)) })
				s.check(err)
				_, err = raygo.Get(ctx, ref)
				s.failsWith(err, raygo.ErrObjectLost)
				if !strings.Contains(err.Error(), why) {
					t.Fatal(err)
				}
			})
		})
	}
}
