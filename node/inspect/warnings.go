package inspect

import (
	"fmt"
	"slices"
	"time"

	"github.com/raygo/raygo/sdk/ipc"
)

const (
	maxWarnings = 32 // in a status; the last one counts the rest
	// linkingTime is how long after its start a peer's missing links are no news.
	linkingTime = 15 * time.Second
)

// disagreements names the peers that some of those who answered have a link to, and others have not.
func disagreements(rows []ipc.NodeRow, now time.Time) (all []ipc.Warning) {
	links := map[string]map[string]bool{} // of those who answered
	for i := range rows {
		r := &rows[i]
		if r.Reach == "" || now.Sub(r.Started) < linkingTime {
			continue
		}
		links[r.PeerID] = map[string]bool{}
		for _, l := range r.Links {
			links[r.PeerID][l.PeerID] = l.Addr != "" // a row without one counts bytes of a former link
		}
	}
	for i := range rows {
		about := rows[i].PeerID
		if rows[i].Reach != "" && links[about] == nil {
			continue
		}
		var seeing int
		var blind []string
		for peer, linked := range links {
			if linked[about] {
				seeing++
			} else if peer != about {
				blind = append(blind, peer)
			}
		}
		if seeing > 0 && len(blind) > 0 {
			all = append(all, ipc.Warning{Peers: blind, Text: fmt.Sprintf(
				"peers disagree about who is alive: no link to %s, which has one to %d others", about, seeing)})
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
