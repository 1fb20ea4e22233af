package node

import (
	"errors"

	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/model"
)

// openMonitor makes the part that knows which writes fail.
func (n *Node) openMonitor() {
	n.disk = disk.NewMonitor(disk.Config{
		Path: n.dir.Path, Logger: n.log,
		MakeRoom: func(failed error) { n.memos.Yield(n.dir.Path, 0, failed) },
		Jobs:     func() map[model.JobID]int { return n.jobs.Listeners() },
		Warn:     func(job model.JobID, text string, callersToo bool) { n.jobs.WarnOfPeer(job, text, callersToo) },
	})
}

func (n *Node) warnOfSpillsIntoMemory() {
	n.disk.Note(disk.Subject{
		What:   "spilled objects to a disk",
		Effect: "they take memory unless $TMPDIR or object_spilling_directory names a folder on a disk",
	}, errors.New("its temporary directory is a tmpfs"))
}

// device returns the disk under the peer's logs and saved objects.
func (c *Config) device() disk.Device {
	if c.Simulation != nil && c.Simulation.Disk != nil {
		return c.Simulation.Disk
	}
	return disk.Real
}
