package detached

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/sdk/ipc"
)

// Stuck warns of the jobs whose log is here, and which cannot go on here without a person's help or
// another peer's return, and likewise of the directory. The loop must not be held.
func (k *Keeper) Stuck() (all []ipc.Warning) {
	warn := func(format string, args ...any) {
		all = append(all, ipc.Warning{Text: fmt.Sprintf(format, args...), Peers: []string{k.Self.ID}})
	}
	k.Loop.Lock()
	defer k.Loop.Unlock()
	for _, l := range k.Loop.Core().Logs() {
		if len(l.WaitsFor) > 0 {
			warn("job %s has no owner: %s", l.Job, waitingFor(k.Self.ID, l.WaitsFor))
		}
	}
	if why := k.Loop.Core().Directory().Warning; why != "" {
		warn("new names and all keys wait: %s", why)
	}
	refused := k.JobLogs.AllRefused()
	byID := func(a, b raygo.JobID) int { return strings.Compare(a.String(), b.String()) }
	for _, id := range slices.SortedFunc(maps.Keys(refused), byID) {
		warn("it cannot use its log of job %s: %v", id, refused[id])
	}
	return all
}
