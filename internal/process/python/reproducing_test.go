package python

import (
	"fmt"
	"testing"

	"github.com/raygo/raygo/internal/ipc"
)

func TestThePackagesOfAnotherSystemAreResolvedAgainAtTheirVersions(t *testing.T) {
	for system, want := range map[string]string{"": "[b==2] [--no-deps]", "freebsd": "[a==1 b==2] []"} {
		caller := &ipc.CallersPython{System: system, Installed: map[string]string{"a-1": "a==1", "b-2": "b==2"}}
		p := reproducing(caller, []string{"b==2"}, 0)
		if got := fmt.Sprint(p.Requirements, p.Options); got != want {
			t.Errorf("from %q: %s", system, got)
		}
	}
}
