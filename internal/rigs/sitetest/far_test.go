//go:build slow

package sitetest

import (
	"testing"
	"time"

	"github.com/raygo/raygo/internal/hosts"
	raygo "github.com/raygo/raygo/sdk"
)

// A job often begins as soon as its machines have joined, before any periodic measurement.
func TestADistantPeerThatHasJustJoinedGetsNoShortTasks(t *testing.T) {
	for _, owner := range []string{"first", "second"} { // One has dialled the other.
		t.Run(owner, func(t *testing.T) {
			runSite(t, hosts.Config{Link: hosts.Link{Latency: 50 * time.Millisecond}}, func(s *site) {
				s.cluster("second")
				ctx, _ := s.mustSession(owner)
				var refs []raygo.Ref[string]
				for range 30 {
					refs = append(refs, whereAfter.Remote(ctx, 10*time.Millisecond))
				}
				peers, err := raygo.GetAll(ctx, refs)
				s.check(err)
				for i, peer := range peers {
					if peer != s.id(owner) {
						s.T.Errorf("task %d ran at the distant peer", i)
					}
				}
			})
		})
	}
}
