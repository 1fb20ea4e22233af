package registry

import (
	"fmt"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/msg"
)

const recoverAdvice = "if the missing peers are permanently lost, run 'raygo recover names'"

// obstacle says why this peer has no leader, and what a person can do about it.
func (d *Registry) obstacle() string {
	awaited := d.awaitedVoters()
	switch {
	case d.unreadable != "":
		return fmt.Sprintf("peer %s cannot use its files of the name registry: %s", d.self, d.unreadable)
	case len(d.rivals()) > 0:
		return d.describeChoices()
	case d.isBeginning():
		return fmt.Sprintf("peer %s has yet to write the name registry to its disk; see 'raygo status'", d.self)
	case len(awaited) > 0:
		return fmt.Sprintf("the name registry reaches too few voters for a quorum, and waits for %s; %s",
			some(awaited), recoverAdvice)
	case d.isFounded() && len(d.missingVoters()) > 0:
		return "the name registry has lost voters, and is asking all peers, including unreachable ones, for its " +
			"newest copy; " +
			recoverAdvice
	case d.isFounded():
		return "the name registry has no leader yet; see 'raygo status'"
	case d.isClient:
		return "no reachable peer knows the name registry; if there is none, run 'raygo recover names' on a peer"
	}
	return d.foundingObstacle()
}

// awaitedVoters lists the missing voters that may return, sorted.
func (d *Registry) awaitedVoters() []string {
	awaited := slices.DeleteFunc(d.missingVoters(), func(p string) bool { return !d.mayReturn(p) })
	slices.Sort(awaited)
	return awaited
}

// warning is the obstacle if an operator should know of it. Whoever has never used a name need not.
func (d *Registry) warning() string {
	if d.leaderInReach().peer != "" {
		return ""
	}
	lacksMajority := 2*len(d.missingVoters()) >= len(d.charter.Voters)
	if len(d.rivals()) > 0 || len(d.requests) > 0 || (d.charter.Founding.IsUsed() && lacksMajority) {
		return d.obstacle()
	}
	return ""
}

func (d *Registry) describeChoices() string {
	var each []string
	for _, s := range d.choices() {
		text := fmt.Sprintf("%s at %s", msg.RegistryName(s.Charter.Founding.ID), some(s.Charter.Voters))
		if s.Fence > 0 {
			text += fmt.Sprintf(" (names: %d, keys: %d)", s.Names, s.Keys)
		}
		each = append(each, text)
	}
	return fmt.Sprintf("the cluster has %d name registries: %s; choose one with 'raygo recover names --keep ID'",
		len(each), strings.Join(each, ", and "))
}

// some lists up to three peers for a message, and counts the rest.
func some(peers []string) string {
	const most = 3
	switch {
	case len(peers) == 1:
		return "peer " + peers[0]
	case len(peers) > most:
		return fmt.Sprintf("peers %s and %d more", strings.Join(peers[:most], ", "), len(peers)-most)
	}
	return "peers " + strings.Join(peers, ", ")
}
