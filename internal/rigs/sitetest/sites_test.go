//go:build slow

package sitetest

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	raygo "github.com/raygo/raygo/sdk"
)

var (
	nearSite = []string{"first", "near1", "near2"}
	farSite  = []string{"far1", "far2", "far3"}
)

const betweenSites = 30 * time.Millisecond

// runTwoSites starts the far peers before the founder's neighbours, so that they are the registry's first voters.
func runTwoSites(t *testing.T, fullMesh int, f func(s *site)) {
	runSite(t, hosts.Config{Link: hosts.LAN}, func(s *site) {
		s.fullMesh = fullMesh
		for _, a := range nearSite {
			for _, b := range farSite {
				s.SetLink(s.Peer(a).Name, s.Peer(b).Name, hosts.Link{Latency: betweenSites, Bandwidth: 5 << 20})
			}
		}
		s.cluster(farSite...)
		time.Sleep(20 * time.Second)
		for _, name := range nearSite[1:] {
			s.peer(name)
		}
		s.whole()
		time.Sleep(5 * time.Second)
		f(s)
	})
}

// crossed counts the bytes that have gone between the two sites.
func (s *site) crossed() (bytes int64) {
	for _, a := range nearSite {
		for _, b := range farSite {
			bytes += s.Sent(a, b) + s.Sent(b, a)
		}
	}
	return bytes
}

func (s *site) putNoise(ctx context.Context, size int, opts ...raygo.PutOption) raygo.Ref[[]byte] {
	b, err := noiseFn(ctx, size)
	s.check(err)
	ref, err := raygo.Put(ctx, b, opts...)
	s.check(err)
	return ref
}

func TestJobsAndNamesHaveTheirQuorumAtOneSite(t *testing.T) {
	runTwoSites(t, *fullMesh, func(s *site) {
		for range 12 {
			ctx, session := s.mustSession("first", raygo.Detached())
			time.Sleep(time.Second)
			isNear := func(id string) bool { return id == s.id("near1") || id == s.id("near2") }
			if row := s.jobRow("first", session.JobID()); !slices.ContainsFunc(row.Followers, isNear) {
				t.Errorf("the followers %v are all far", row.Followers)
			}
			s.check(session.EndJob(ctx))
		}
		s.Partition(farSite)
		ctx, _ := s.mustSession("first", inShop)
		s.makeTally(ctx, "first")
	})
}

// Only peers that are connected share a transfer, so these keep their idle connections.
func TestAValueCrossesToASiteOnce(t *testing.T) {
	runTwoSites(t, len(nearSite)+len(farSite), func(s *site) {
		ctx, _ := s.mustSession("first")
		for _, size := range []int{1 << 20, 12 << 20} {
			value, before := s.putNoise(ctx, size), s.crossed()
			var readers []raygo.Ref[int]
			for _, name := range s.names() {
				readers = append(readers, lengthOf.Options(s.onlyAt(name)).RemoteArgs(ctx, value))
			}
			_, err := raygo.GetAll(ctx, readers)
			s.check(err)
			if times := float64(s.crossed()-before) / float64(size); times > 1.3 {
				t.Errorf("%d bytes have crossed %.1f times", size, times)
			}
		}
	})
}

func TestReadersOutliveThePeerThatImportsForThem(t *testing.T) {
	runTwoSites(t, *fullMesh, func(s *site) {
		ctx, _ := s.mustSession("first")
		value := s.putNoise(ctx, 12<<20)
		defer raygo.Release(lengthOf.Options(s.onlyAt("far1")).RemoteArgs(ctx, value))
		time.Sleep(500 * time.Millisecond)
		second := lengthOf.Options(s.onlyAt("far2")).RemoteArgs(ctx, value)
		time.Sleep(time.Second)
		began := time.Now()
		s.Crash("far1")
		if _, err := raygo.Get(ctx, second); err != nil || time.Since(began) > 10*time.Second {
			t.Errorf("the second reader has ended after %s: %v", time.Since(began), err)
		}
	})
}

func TestTwoReplicasAreAtTwoSites(t *testing.T) {
	runTwoSites(t, *fullMesh, func(s *site) {
		const size = 200 << 10
		ctx, _ := s.mustSession("first")
		for range 10 {
			before := s.crossed()
			value := s.putNoise(ctx, size, raygo.Replicas(2))
			time.Sleep(time.Second)
			if s.crossed()-before < size {
				t.Error("both copies are at the near site")
			}
			raygo.Release(value)
		}
	})
}
