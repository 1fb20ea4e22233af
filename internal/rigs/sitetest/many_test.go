//go:build slow

package sitetest

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// TestALargeCluster gives the figures of docs/reference/scale.md. Its steps share one cluster, because with -many the
// start takes longest.
func TestALargeCluster(t *testing.T) {
	runLarge(t, func(s *site) {
		s.gainsAPeer()
		s.answersACommand()
		s.findsADetachedJob()
		s.losesItsLeader()
		s.isIdle()
		s.outlivesATenth()
	})
}

func (s *site) isIdle() {
	const idle = 20 * time.Second
	s.restBut(3) // between the voters
	n, sent := len(s.running), s.SentInAll()
	time.Sleep(idle)
	s.T.Logf("%d peers have %.1f connections each, and each sends %.1f kB/s", n,
		float64(2*s.connections())/float64(n), float64(s.SentInAll()-sent)/float64(n)/idle.Seconds()/1000)
	if !s.allLink(n - 1) {
		s.T.Error("a link has ended by resting")
	}
}

func (s *site) gainsAPeer() {
	s.start("newcomer", s.large())
	took := s.allMeet()
	time.Sleep(10 * time.Second)
	s.T.Logf("all know a newcomer after %s; it has made %d handshakes", took, s.Connections("newcomer"))
	if most := 2 * (s.neighbours() + 2); s.Connections("newcomer") > most {
		s.T.Errorf("that is more than %d", most)
	}
}

// answersACommand checks that a command dials few peers, hears from all, and leaves no trace.
func (s *site) answersACommand() {
	peers, begin := len(s.running), time.Now()
	askAll := func(at string) {
		var status ipc.ClusterStatus
		s.ask(at, ipc.Query{Op: ipc.QueryStatus}, &status)
		if got := status.Nodes.Peers; got.Asked != peers || got.Answered != peers || len(status.Nodes.Rows) != peers {
			s.T.Errorf("the status at %s has %d of %d peers, and %+v", at, len(status.Nodes.Rows), peers, got)
		}
		if len(status.Warnings) > 0 {
			s.T.Errorf("the status at %s warns: %s", at, status.Warnings[0].Text)
		}
	}
	s.startClient("command")
	askAll("command")
	s.T.Logf("a command has the status %s after its start, by %d handshakes",
		time.Since(begin), s.Connections("command"))
	if most := 2 * (s.neighbours() + 2); s.Connections("command") > most {
		s.T.Errorf("that is more than %d", most)
	}
	s.exit["command"]()
	time.Sleep(10 * time.Second)
	askAll("p1")
}

// findsADetachedJob checks that a program finds the owner of a job by a question to all, which dials few peers.
func (s *site) findsADetachedJob() {
	_, creator := s.mustSession("p3", raygo.Detached())
	s.check(creator.Close())
	time.Sleep(10 * time.Second)
	begin, dials := time.Now(), s.Dials()
	ctx, attached := s.mustSession("p8", raygo.Attach(creator.JobID()))
	s.T.Logf("a program has attached to a job after %s, by %d dials", time.Since(begin), s.Dials()-dials)
	if most := s.neighbours() + 4; s.Dials()-dials > most {
		s.T.Errorf("that is more than %d", most)
	}
	s.check(attached.EndJob(ctx))
	s.check(attached.Close())
}

// losesItsLeader ends the machine of the peer that has run longest, which founds and leads the directory.
func (s *site) losesItsLeader() {
	ctx, creator := s.mustSession("p7", inShop)
	defer creator.Close()
	s.makeTally(ctx, "p7")
	s.restBut(4) // between the voters, and to the peer with the name
	dials := s.Dials()
	s.Crash("p0")
	took := s.allMeet()
	ctx, finder := s.mustSession("p9", inShop)
	defer finder.Close()
	a, err := raygo.GetActor[*tally](ctx, "tally")
	s.check(err)
	s.counts(ctx, a, 2)
	s.T.Logf("all know of the leader's death after %s; that and a lookup take %d dials in all", took, s.Dials()-dials)
	if most := 10 * (s.neighbours() + 4); s.Dials()-dials > most { // Its neighbours dial it again and again.
		s.T.Errorf("that is more than %d", most)
	}
}

func (s *site) onePerPeer(ctx context.Context, peers int) (refs []raygo.Ref[string]) {
	for range peers {
		refs = append(refs, whereAfter.Remote(ctx, 10*time.Second))
	}
	return refs
}

func (s *site) usesEveryPeer(ctx context.Context, peers int) {
	begin := time.Now()
	places, err := raygo.GetAll(ctx, s.onePerPeer(ctx, peers))
	s.check(err)
	s.T.Logf("%d tasks of 10 s have taken %s", peers, time.Since(begin))
	if used := len(slices.Compact(slices.Sorted(slices.Values(places)))); used != peers {
		s.T.Errorf("the job has used %d of %d peers", used, peers)
	}
}

// outlivesATenth ends a tenth of the peers while a job works at all. Every other one refuses connections afterwards,
// and the rest is silent.
func (s *site) outlivesATenth() {
	ctx, _ := s.mustSession("newcomer")
	s.usesEveryPeer(ctx, len(s.running))
	refs := s.onePerPeer(ctx, len(s.running))
	time.Sleep(5 * time.Second)
	dead, ended := s.names()[1:][:(len(s.running)+9)/10], time.Now()
	var ending sync.WaitGroup // A peer takes virtual time to stop, and all are to end at once.
	for i, name := range dead {
		end := []func(string){s.Kill, s.Crash}[i%2]
		ending.Go(func() { end(name) })
	}
	ending.Wait()
	s.allMeet()
	took := time.Since(ended)
	s.T.Logf("all know of %d deaths after %s", len(dead), took)
	if took > 15*time.Second && s.neighbours() > 2 { // The deaths cut a single ring, and so can lose a rumour.
		s.T.Error("that is more than 15 s")
	}
	_, err := raygo.GetAll(ctx, refs)
	s.check(err)
}
