//go:build slow

package sitetest

import (
	"context"
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	raygo "github.com/raygo/raygo/sdk"
)

func TestAnAbandonedUpgradeDoesNotUndoALaterOne(t *testing.T) {
	runSite(t, hosts.Config{}, func(s *site) {
		s.cluster("second", "third", "fourth")
		ctx, _ := s.mustSession("first", inShop)
		a := s.startClerk(ctx, s.on("first"), raygo.Checkpoint(0))

		earlier, session := s.mustSession("fourth", inShop)
		found, err := raygo.GetActor[*clerk](earlier, "clerk")
		s.check(err)
		s.Partition([]string{"fourth"}, []string{"first", "second", "third"})
		earlier, cancel := context.WithTimeout(earlier, 10*time.Second)
		defer cancel()
		s.failsWith(raygo.Upgrade(earlier, found), context.DeadlineExceeded)
		s.check(session.Close())

		s.check(raygo.Upgrade(ctx, a))
		s.Heal()
		time.Sleep(2 * time.Minute)
		if n := got(ctx, s, clerkMoves.Remote(ctx, a)); n != 1 {
			s.T.Errorf("the actor was upgraded %d times", n)
		}
	})
}
