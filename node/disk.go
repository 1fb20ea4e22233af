package node

import (
	raygo "github.com/raygo/raygo"
	"github.com/raygo/raygo/node/internal/disk"
)

// openMonitor makes the part that knows which writes fail.
func (n *Node) openMonitor() {
	n.disk = disk.NewMonitor(disk.Config{
		Path: n.dir.Path, Logger: n.log,
		Jobs: func() map[raygo.JobID]int { return n.jobs.Listeners() },
		Warn: func(job raygo.JobID, text string, callersToo bool) { n.jobs.WarnOfPeer(job, text, callersToo) },
	})
}

// device returns the disk under the peer's logs and saved objects.
func (c *Config) device() disk.Device {
	if c.Simulation != nil && c.Simulation.Disk != nil {
		return c.Simulation.Disk
	}
	return disk.Real
}
