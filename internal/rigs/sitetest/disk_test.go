//go:build slow

package sitetest

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	"github.com/raygo/raygo/internal/ipc"
	raygo "github.com/raygo/raygo/sdk"
)

// leaveSavedTally leaves a detached actor with checkpoints that has counted to 1, and returns its job.
func (s *site) leaveSavedTally() (job string) {
	s.T.Helper()
	ctx, maker := s.mustSession("first", inShop)
	atFirst := raygo.Strategy(raygo.NodeAffinity(s.id("first"), true))
	_, err := raygo.Get(ctx, savedTallyNext.Remote(ctx, newSavedTally.Options(atFirst).Remote(ctx)))
	s.check(err)
	s.check(maker.Close())
	time.Sleep(10 * time.Second)
	return maker.JobID()
}

func (s *site) callSavedTally(at string) (context.Context, raygo.Actor[*savedTally], byte) {
	s.T.Helper()
	ctx, _ := s.mustSession(at, inShop)
	a, err := raygo.GetActor[*savedTally](ctx, "saved")
	s.check(err)
	soon, cancel := context.WithTimeout(ctx, 5*time.Minute)
	defer cancel()
	count, err := raygo.Get(soon, savedTallyNext.Remote(ctx, a))
	s.check(err)
	return ctx, a, count
}

func (s *site) logFile(at, job string) string {
	return filepath.Join(s.dir, at, "detached", job+".log")
}

func TestAnswersWaitForFullDisksAndOutliveARestart(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		s.leaveSavedTally()
		ctx, a, _ := s.callSavedTally("second")
		var rooms []func()
		for _, name := range s.names() {
			rooms = append(rooms, s.Peer(name).Disk.Fill())
		}
		waiting := savedTallyNext.Remote(ctx, a)
		meanwhile, cancel := context.WithTimeout(ctx, 5*time.Minute)
		defer cancel()
		_, err := raygo.Get(meanwhile, waiting)
		s.failsWith(err, context.DeadlineExceeded)
		s.warns("third", "cannot write the logs", "no space left", "[first]")

		for _, makeRoom := range rooms {
			makeRoom()
		}
		_, err = raygo.Get(ctx, waiting)
		s.check(err)
		time.Sleep(5 * time.Second)
		if left := s.warnings("third"); left != "" {
			t.Errorf("with room, the status warns: %s", left)
		}
		s.restartAll(time.Minute, s.names()...)
		if _, _, count := s.callSavedTally("third"); count != 4 {
			t.Errorf("the fourth call counts %d", count)
		}
	})
}

func TestLeadersWhoseDiskHangsAreReplaced(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		job := s.leaveSavedTally() // The first peer leads its log, and the directory.
		resume := s.Peer("first").Disk.Hang()
		defer resume()

		ctx, _ := s.mustSession("second", inShop)
		s.check(newTally.Options(raygo.Named("new"), s.onlyAt("second")).Remote(ctx).Err())
		if _, _, count := s.callSavedTally("third"); count != 2 {
			t.Errorf("the second call counts %d", count)
		}
		s.warns("third", "the disk hangs", "[first]")

		s.peer("fourth")
		s.Eventually("a spare peer has a copy of the log", time.Minute, func() bool {
			_, err := os.Stat(s.logFile("fourth", job))
			return err == nil
		})

		resume()
		time.Sleep(10 * time.Second)
		if left := s.warnings("third"); left != "" {
			t.Errorf("with a working disk, the status warns: %s", left)
		}
		if _, _, count := s.callSavedTally("first"); count != 3 {
			t.Errorf("the third call counts %d", count)
		}
	})
}

func TestASparePeerReplacesAFollowerWithAFullDisk(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		job := s.leaveSavedTally()
		keepers := func() []string {
			return slices.DeleteFunc(s.names(), func(name string) bool {
				_, err := os.Stat(s.logFile(name, job))
				return err != nil
			})
		}
		s.Peer("third").Disk.Fill()
		s.callSavedTally("second")
		time.Sleep(2 * time.Minute)
		if len(keepers()) != 3 {
			t.Fatalf("without a spare peer, only %v keep the log", keepers())
		}
		s.peer("fourth")
		s.Eventually("the copy has moved", time.Minute, func() bool {
			return slices.Equal(keepers(), []string{"first", "fourth", "second"})
		})
	})
}

func TestTheLastSoundCopyOfALogIsKept(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third")
		job := s.leaveSavedTally()
		all := s.names()
		s.powerCut(time.Minute)
		s.check(os.WriteFile(s.logFile("first", job), []byte("garbage"), 0o600))
		s.check(os.Truncate(s.logFile("second", job), 30))
		for range 2 {
			s.restartAll(0, all...)
			time.Sleep(time.Minute)
		}
		s.warns("third", "damaged files", "[first]")
		s.warns("first", job, "raygo recover")
		s.ask("third", ipc.Query{Op: ipc.QueryRecover, ID: job}, new([]ipc.WaitingJob))
		if _, _, count := s.callSavedTally("first"); count != 2 {
			t.Errorf("the second call counts %d", count)
		}
	})
}
