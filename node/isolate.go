package node

import (
	"fmt"
	"os"

	"github.com/raygo/raygo/node/launch"
)

// secrets lists this peer's own paths to hide from tasks: keys, the data of jobs, and the socket.
// userDirs has those of the user's other peers.
func (n *Node) secrets() []string {
	hide := []string{n.dir.path, n.cfg.Socket}
	// Hide only the store's own subdirectory: tasks may keep data in the spill directory.
	for _, path := range []string{n.cfg.ClusterKeyFile, n.cfg.LoopbackDir, n.store.SpillPath()} {
		if path != "" {
			hide = append(hide, path)
		}
	}
	return hide
}

// maxTier is the strongest tier that jobs here need.
func (c *Config) maxTier() launch.Tier {
	if c.Private && c.alone() && c.Isolation == "" {
		return launch.TierLandlock // it serves only its own program
	}
	return launch.Tier(c.Isolation)
}

// checkIsolation warns if tasks are weakly isolated here. It fails if this peer does not meet its
// own RequireIsolation.
func (n *Node) checkIsolation() error {
	if n.cfg.Simulation != nil || n.cfg.Private && n.cfg.alone() || n.res.CPU == 0 && n.res.Memory == 0 {
		return nil
	}
	r := n.launcher.Report()
	if least := launch.Tier(n.cfg.RequireIsolation); !r.Tier.AtLeast(least) {
		return fmt.Errorf("%w: isolation %q is required, but this machine allows only %q: %v",
			ErrConfig, least, r.Tier, r.Missing)
	}
	if !r.Tier.AtLeast(launch.TierNamespaces) {
		n.log.Warn("tasks are not isolated from this user: "+r.Tier.Means(), "tier", r.Tier, "missing", r.Missing)
	}
	return nil
}

// trusted reports whether the job's driver is the program that this peer belongs to. Isolating its
// tasks would protect nothing.
func (j *job) trusted() bool {
	return !j.guest && (j.n.cfg.Private || j.PID == os.Getpid())
}
