//go:build slow

package sitetest

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

var rack = raygo.GroupSpec{
	Strategy: raygo.GroupStrictSpread, Bundles: []raygo.Bundle{{"CPU": 1}, {"CPU": 1}}, Name: "rack", KeepAlive: true,
}

// leaveRack has a program make the detached group, and end.
func (s *site) leaveRack(at string) {
	s.T.Helper()
	ctx, creator := s.mustSession(at, inShop)
	g, err := rack.Reserve(ctx)
	s.check(err)
	s.check(g.Ready(ctx))
	s.check(creator.Close())
	time.Sleep(time.Minute)
}

func (s *site) findRack(at string) (context.Context, *raygo.Group) {
	s.T.Helper()
	ctx, _ := s.mustSession(at, inShop)
	g, err := raygo.GetGroup(ctx, "rack")
	s.check(err)
	s.check(g.Ready(ctx))
	return ctx, g
}

func (s *site) groupRow(at string, g *raygo.Group) ipc.GroupRow {
	s.T.Helper()
	var rows ipc.Rows[ipc.GroupRow]
	s.ask(at, ipc.Query{Op: ipc.QueryGroups, Filters: []string{"placement_group_id=" + g.ID()}}, &rows)
	if len(rows.Rows) != 1 {
		s.T.Fatalf("the group has the rows %+v", rows)
	}
	return rows.Rows[0]
}

// reserves checks how many CPUs of the cluster are not free, and how many of them are in use inside bundles.
func (s *site) reserves(at string, wantHeld, wantUsed float64) {
	s.T.Helper()
	time.Sleep(5 * time.Second)
	var nodes ipc.Rows[ipc.NodeRow]
	s.ask(at, ipc.Query{Op: ipc.QueryNodes, Detail: true}, &nodes)
	var held, used float64
	for _, n := range nodes.Rows {
		if n.Alive {
			held += n.Total["CPU"] - n.Free["CPU"]
		}
		for _, b := range n.Bundles {
			used += b.Total["CPU"] - b.Free["CPU"]
		}
	}
	if held != wantHeld || used != wantUsed {
		s.T.Fatalf("%v CPUs are held and %v used in bundles; want %v and %v", held, used, wantHeld, wantUsed)
	}
}

func TestALaterProgramUsesADetachedGroup(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		s.leaveRack("first")
		s.laptop("laptop")
		ctx, g := s.findRack("laptop")
		_, err := rack.Reserve(ctx)
		s.failsWith(err, raygo.ErrNameTaken)
		inside := newTally.Options(raygo.InGroup(g, 1), raygo.NumCPUs(1), raygo.Named("rack")).Remote(ctx)
		s.counts(ctx, inside, 1)
		s.reserves("third", 2, 1)

		s.start("stranger", s.invite("first"))
		theirs, _ := s.mustSession("stranger", inShop)
		_, err = raygo.GetGroup(theirs, "rack")
		s.failsWith(err, raygo.ErrGroupRemoved)
		intruder := newTally.Options(raygo.InGroup(g, 0)).Remote(theirs)
		_, err = raygo.Get(theirs, tallyNext.Remote(theirs, intruder))
		s.failsWith(err, raygo.ErrActorDied)
		if err = g.Remove(theirs); err == nil || !strings.Contains(err.Error(), "only that user's") {
			t.Errorf("another user removes the group: %v", err)
		}

		third, same := s.findRack("third")
		s.check(same.Remove(third))
		s.failsWith(same.Ready(third), raygo.ErrGroupRemoved)
		s.reserves("third", 0, 0)
		if _, err = raygo.Get(ctx, tallyNext.Remote(ctx, inside)); !strings.Contains(err.Error(), "was removed") {
			t.Errorf("an actor in a group that another job has removed: %v", err)
		}
		s.failsWith(g.Ready(ctx), raygo.ErrGroupRemoved)
		if row := s.groupRow("second", g); row.State != "REMOVED" {
			t.Errorf("after its job has ended with it: %+v", row)
		}
		s.leaveRack("second")
	})
}

func TestAnotherJobFollowsTheRepairOfAGroup(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third", "fourth")
		s.leaveRack("first")
		ctx, g := s.findRack("third")
		bundles := s.groupRow("third", g).Bundles
		if bundles[0].PeerID != s.id("first") {
			t.Fatalf("the owner is to have a bundle: %+v", bundles)
		}
		inside := newTally.Options(raygo.InGroup(g, 0), raygo.NumCPUs(1), raygo.MaxRestarts(1)).Remote(ctx)
		s.counts(ctx, inside, 1)
		s.Kill("first")
		time.Sleep(3 * time.Minute)
		s.counts(ctx, inside, 1)
		s.reserves("third", 2, 1)
		if row := s.groupRow("third", g); row.Repairs != 1 || row.Bundles[1].PeerID != bundles[1].PeerID {
			t.Errorf("the bundles were %+v, and the group is %+v", bundles, row)
		}
	})
}

func TestNothingStaysReservedAfterAProgramOrItsPeer(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		all := []raygo.Bundle{{"CPU": 1}, {"CPU": 1}, {"CPU": 1}}
		ctx, first := s.mustSession("third")
		g, err := raygo.Reserve(ctx, raygo.GroupPack, all...)
		s.check(err)
		s.check(g.Ready(ctx))

		ctx, _ = s.mustSession("first")
		next, err := raygo.Reserve(ctx, raygo.GroupSpread, all...)
		s.check(err)
		s.reserves("second", 3, 0)
		if row := s.groupRow("second", next); row.State != "PENDING" || !strings.Contains(row.Reason, "it fits the") {
			t.Errorf("behind another group: %+v", row)
		}
		s.check(first.Close())
		s.check(next.Ready(ctx))
		if row := s.groupRow("second", g); row.State != "REMOVED" || !strings.Contains(row.Reason, "has ended") {
			t.Errorf("after its program: %+v", row)
		}
		s.Kill("first")
		time.Sleep(3 * time.Minute)
		s.reserves("second", 0, 0)
	})
}
