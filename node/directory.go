package node

import (
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/node/internal/datadir"
	"github.com/raygo/raygo/node/internal/gateway"
	"github.com/raygo/raygo/node/internal/names"
	"github.com/raygo/raygo/node/member"
	"github.com/raygo/raygo/sched/msg"
)

// dialTime is how long a peer that has just started needs to find the others, if they run.
const dialTime = 3 * time.Second

// openNames makes the client of the directory. Each cluster has a folder, since a peer may move to another.
func (n *Node) openNames() {
	cfg := names.Config{
		Self: n.self.ID, Client: n.cfg.Client, MeetWait: n.meetWait(), Loop: n.loop, Jobs: n.jobs, Mesh: n.mesh,
		GuestOf:    func(users ...string) gateway.Dial { return n.conns.GuestOf(users...) },
		Registerer: n.registry, Logger: n.log, Disk: n.disk, Device: n.cfg.device(),
	}
	if n.cfg.JobLog != JobLogOff && !n.dir.Private && !n.cfg.Client {
		cluster := "local" // The key that a user's peers on one machine share does not outlive a reboot.
		if n.self.Membership != nil && n.cfg.InCluster() {
			cluster = n.self.Membership.ClusterID()
		}
		cfg.Path = filepath.Join(n.dir.Path, "directory", cluster)
	}
	n.names = names.New(cfg)
}

// meetWait returns how long this peer waits to meet another before it founds a directory of names by itself. A negative
// time means that it never founds one alone. See msg.DirectoryStart.
func (n *Node) meetWait() time.Duration {
	if n.mesh == nil {
		return 0
	}
	joined, _ := member.Kept(datadir.MembershipIn(n.dir.Path)) // Without a membership it names no peer.
	told := slices.DeleteFunc(slices.Concat(n.cfg.Bootstrap, joined.Addrs), func(addr string) bool {
		return strings.HasSuffix(addr, n.self.ID)
	})
	switch {
	case len(n.mesh.Absent()) > 0: // It has met its cluster before, and knows who counts.
		return dialTime
	case slices.ContainsFunc(told, func(addr string) bool { return !member.WithoutID(addr) }):
		return -1
	case len(told) > 0: // An address without an ID may lead only to this peer itself.
		return msg.GiveUpAfter(n.cfg.GracePeriod)
	case n.cfg.MDNS:
		return dialTime
	}
	return 0
}
