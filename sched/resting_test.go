package sched

import (
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/msg"
)

// rest tells all cores that all their links are idle.
func (tw *cluster) rest() {
	for _, s := range tw.sites {
		for _, other := range tw.sites {
			up := other.up(other.c.cfg)
			up.IdleLink = true
			s.step(up)
		}
	}
}

// strangers lists the sites that have nothing of a job.
func (tw *cluster) strangers(owner *site) []*site {
	voters := owner.c.Logs()[0].Voters
	return slices.DeleteFunc(slices.Clone(tw.sites), func(s *site) bool {
		return slices.Contains(voters, s.id) || s.c.jobs[owner.job] != nil
	})
}

func TestANewOwnerDialsNoStranger(t *testing.T) {
	tw := newCluster(t, 8, 1)
	tw.rest()
	first := tw.sites[0].startDetached()
	tw.run(5 * time.Second)
	strangers := tw.strangers(first)
	if len(strangers) == 0 {
		t.Fatal("every peer has something of the job")
	}
	told := map[string]bool{}
	tw.onSend = func(to string, _ msg.Message) { told[to] = true }
	tw.crash(first)
	tw.run(10 * time.Second)
	voters := tw.ownerOf(first.job).c.Logs()[0].Voters // One of them replaces the dead peer.
	for _, s := range strangers {
		if told[s.id] && !slices.Contains(voters, s.id) {
			t.Errorf("%s has nothing of the job, and is sent a message", s.id)
		}
	}
}

// The owner dies before its log has the session of a peer that it has shown the job.
func TestASessionThatNoLogNamesFindsTheNewOwner(t *testing.T) {
	tw := newCluster(t, 8, 1)
	tw.rest()
	first := tw.sites[0].startDetached()
	tw.run(5 * time.Second)
	late := tw.strangers(first)[0]
	first.step(&msg.JobShown{Job: first.job, Peer: late.id})
	tw.run(tw.lag * 3 / 2)
	if late.c.jobs[first.job] == nil {
		t.Fatal("the job has not arrived")
	}
	tw.crash(first)
	tw.run(10 * time.Second)
	if j := tw.ownerOf(first.job).c.jobs[first.job]; !j.roster.Joined(late.id) {
		t.Error("the new owner does not know the session")
	}
}

// doubt tells a site of a rumour about another, or of its refutation.
func (s *site) doubt(other *site, doubted bool) {
	up := other.up(other.c.cfg)
	up.IdleLink, up.Doubted = true, doubted
	s.step(up)
}

func TestARumourAboutTheOnlyHealthyPeerFailsNoTask(t *testing.T) {
	tw := newCluster(t, 2, 1)
	tw.sites[0].broken = "no such file"
	a, b := tw.sites[0].start(), tw.sites[1]
	a.doubt(b, true)
	ids := a.calls(a.define("f", &kind{}, opts()), 3)
	tw.run(3 * time.Second)
	a.expectOutcomes(ids, 0, 0)
	a.doubt(b, false)
	tw.run(time.Second)
	a.expectOutcomes(ids, 3, 0)
}

func TestAPeerWithoutALinkIsNeededByTheTasksThatArePinnedToIt(t *testing.T) {
	tw := newCluster(t, 3, 1)
	a, b, c := tw.sites[0].start(), tw.sites[1], tw.sites[2]
	tw.isolate(a, 30*time.Second)
	ids := a.calls(a.define("pinned", &kind{}, onPeer(b)), 1)
	tw.run(10 * time.Second)
	if !a.c.Needs(b.id) || a.c.Needs(c.id) {
		t.Errorf("it needs the peer of the affinity: %v, and the other: %v", a.c.Needs(b.id), a.c.Needs(c.id))
	}
	tw.run(30 * time.Second)
	a.expectOutcomes(ids, 1, 0)
}
