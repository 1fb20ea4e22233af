package node

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/node/internal/datadir"
	"github.com/raygo/raygo/node/internal/gateway"
	"github.com/raygo/raygo/node/internal/names"
)

// openNames makes the client of the registry. Each cluster has a folder, since a peer may move to another.
func (n *Node) openNames() {
	cfg := names.Config{
		Self: n.self.ID, Client: n.cfg.Client, Temporary: n.dir.Private, Bootstrap: n.bootstrap(),
		Loop: n.loop, Jobs: n.jobs, Mesh: n.mesh,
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

// bootstrap says how this peer was told to find its cluster.
func (n *Node) bootstrap() names.Bootstrap {
	b := names.Bootstrap{Addrs: n.cfg.Bootstrap, MDNS: n.cfg.MDNS}
	b.MayReplace = n.self.Membership != nil && n.self.Membership.Authority.IsDerived()
	hasPort := func(addr string) bool { return strings.Contains(addr, "/tcp/") && !strings.HasSuffix(addr, "/0") }
	isNew := n.cfg.Simulation != nil && n.cfg.Simulation.NewCluster
	b.MayBeReinstalled = !isNew && n.cfg.ClusterKeyFile != "" && slices.ContainsFunc(n.cfg.Listen, hasPort)
	joined, err := member.Kept(datadir.MembershipIn(n.dir.Path))
	if err == nil && n.self.Membership != nil && joined.Cert.Cluster == n.self.Membership.ClusterID() {
		b.Admitted = !joined.IsByKey()
		b.Inviters = joined.Addrs
	}
	return b
}
