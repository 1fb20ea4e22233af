package detached

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// Stuck warns of the jobs whose log is here and which have no owner, and likewise of the registry.
// The loop must not be held.
func (k *Keeper) Stuck() (all []ipc.Warning) {
	warn := func(format string, args ...any) {
		all = append(all, ipc.Warning{Text: fmt.Sprintf(format, args...), Peers: []string{k.Self.ID}})
	}
	k.Loop.Lock()
	defer k.Loop.Unlock()
	for _, l := range k.Loop.Core().Logs() {
		switch {
		case len(l.WaitsFor) > 0:
			warn("job %s has no owner: %s", l.Job, waitingFor(k.Self.ID, l.WaitsFor))
		case l.Owner == "" && l.UnreachableOwner != "":
			warn("job %s has no owner, so its calls wait: peer %s is unreachable; the job goes on when that peer "+
				"returns or another is elected, at the latest when it is declared dead", l.Job, l.UnreachableOwner)
		}
	}
	if why := k.Loop.Core().Registry().Warning; why != "" {
		warn("new names and all keys wait: %s", why)
	}
	refused := k.JobLogs.AllRefused()
	byID := func(a, b model.JobID) int { return strings.Compare(a.String(), b.String()) }
	for _, id := range slices.SortedFunc(maps.Keys(refused), byID) {
		warn("it cannot use its log of job %s: %v", id, refused[id])
	}
	return all
}
