package inspect

import (
	"fmt"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/ipc"
)

const (
	maxWarnings = 32 // in a status; the last one counts the rest
	// linkingTime is how long after its start a peer's missing links are no news.
	linkingTime = 15 * time.Second
)

// disagreements names the peers that some of those who answered are connected to, and others have no link to. A peer
// whose links are idle says which it lacks.
func disagreements(rows []ipc.NodeRow, now time.Time) (all []ipc.Warning) {
	isNew := func(r *ipc.NodeRow) bool { return r.Reach != "" && now.Sub(r.Started) < linkingTime }
	seeing, blind := map[string]int{}, map[string][]string{}
	for i := range rows {
		r := &rows[i]
		if r.Reach == "" || isNew(r) {
			continue
		}
		linked := map[string]bool{r.PeerID: true}
		for _, l := range r.Links {
			if l.Addr != "" { // a row without one counts bytes of a former link
				linked[l.PeerID] = true
				seeing[l.PeerID]++
			}
		}
		for _, about := range r.Lost {
			blind[about] = append(blind[about], r.PeerID)
		}
		if r.IdleLinks > 0 {
			continue
		}
		for k := range rows {
			if about := rows[k].PeerID; !linked[about] {
				blind[about] = append(blind[about], r.PeerID)
			}
		}
	}
	for i := range rows {
		if about := rows[i].PeerID; !isNew(&rows[i]) && seeing[about] > 0 && len(blind[about]) > 0 {
			all = append(all, ipc.Warning{Peers: blind[about], Text: fmt.Sprintf(
				"peers disagree about who is alive: no link to %s, which has one to %d others; if this lasts, "+
					"open its port, or let a peer that both can reach relay", about, seeing[about])})
		}
	}
	return all
}

// joinWarnings makes one warning of those that have the same text, and bounds their number.
func joinWarnings(all []ipc.Warning) (joined []ipc.Warning) {
	at := map[string]int{}
	for _, w := range all {
		i, seen := at[w.Text]
		if !seen {
			i, at[w.Text] = len(joined), len(joined)
			joined = append(joined, ipc.Warning{Text: w.Text})
		}
		joined[i].Peers = append(joined[i].Peers, w.Peers...)
	}
	for i := range joined {
		slices.Sort(joined[i].Peers)
		joined[i].Peers = slices.Compact(joined[i].Peers)
	}
	if more := len(joined) - (maxWarnings - 1); more > 1 {
		rest := ipc.Warning{Text: fmt.Sprintf("and %d more warnings", more), Peers: []string{}}
		joined = append(joined[:maxWarnings-1], rest)
	}
	return joined
}
