//go:build linux && !portable

package machine

import (
	"testing"

	"github.com/raygo/raygo/internal/process/launch"
)

// Root without CAP_SYS_ADMIN has the best tier, so no tier is reported as missing.
func TestDoctorSeesThatRootLacksNamespaces(t *testing.T) {
	for _, has := range []bool{false, true} {
		if f := namespaces(launch.Report{Tier: launch.TierUser, Namespaces: has}); f.OK != has {
			t.Errorf("with namespaces %v: %+v", has, f)
		}
	}
}
