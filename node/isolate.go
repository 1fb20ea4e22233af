package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raygo/raygo/internal/format"
	"github.com/raygo/raygo/internal/rawjson"
	"github.com/raygo/raygo/node/launch"
	"github.com/raygo/raygo/sdk/ipc"
)

// secrets lists this peer's own paths to hide from tasks: keys, the data of jobs, and the socket.
// othersSecrets has those of the user's other peers.
func (n *Node) secrets() []string {
	hide := []string{n.dir.path, n.cfg.Socket}
	// Hide only the store's own subdirectory: tasks may keep data in the spill directory.
	for _, path := range []string{n.cfg.ClusterKeyFile, n.cfg.JoinFile, n.cfg.LoopbackDir, n.store.SpillPath()} {
		if path != "" {
			hide = append(hide, path)
		}
	}
	return hide
}

// othersSecrets lists the paths of this user's other peers and commands to hide from tasks.
func (n *Node) othersSecrets() []string {
	hide := n.dir.user.prepare(n.log)
	notes, err := readNotes()
	if err != nil {
		n.log.Warn("the files of this user's other peers cannot be hidden from tasks", "err", err)
	}
	for _, note := range notes {
		hide = append(hide, string(note.Path))
	}
	return hide
}

// noteSecrets tells this user's other peers what to hide of this one. The paths must be there.
func (n *Node) noteSecrets() {
	paths := n.secrets()
	if !n.dir.private {
		paths = append(paths, filepath.Dir(ipc.DefaultSocket())) // the others may have another default
	}
	var notes []note
	for _, path := range paths {
		switch {
		case strings.HasPrefix(absolute(path), n.dir.path+"/"):
		case path != n.dir.path:
			notes = append(notes, note{Path: rawjson.String(path)})
		case !n.dir.private || n.cfg.DataDir != "": // otherwise it is in one of the userDirs
			notes = append(notes, note{Path: rawjson.String(path), While: filepath.Join(keysDir, keyName)})
		}
	}
	switch err := addNotes(notes); {
	case errors.Is(err, errNotesLost), errors.Is(err, format.ErrNewer):
		n.log.Warn("the list of paths to hide from tasks", "err", err)
	case err != nil:
		n.log.Info("this user's other peers cannot hide this one's files from their tasks", "err", err)
	}
}

// checkHide makes the paths in Hide absolute. It refuses those that no mount can cover.
func (c *Config) checkHide() error {
	c.Hide = slices.Clone(c.Hide)
	for i, path := range c.Hide {
		c.Hide[i] = absolute(path)
		switch real, err := filepath.EvalSymlinks(c.Hide[i]); {
		case path == "" || real == "/":
			return fmt.Errorf("hide %q from tasks: name a file, or a directory other than /", path)
		case err != nil:
			return fmt.Errorf("hide %s from tasks: %w; make it before the peer starts", path, err)
		}
	}
	return nil
}

// maxTier is the strongest tier that jobs here need.
func (c *Config) maxTier() launch.Tier {
	if c.Private && c.alone() && c.Isolation == "" {
		return launch.TierProcessGroup // it serves only its own program
	}
	return launch.Tier(c.Isolation)
}

// checkIsolation warns if tasks are weakly isolated here. It fails if this peer does not meet its
// own RequireIsolation, or cannot keep Hide from tasks.
func (n *Node) checkIsolation() error {
	if n.cfg.Simulation != nil || n.cfg.Private && n.cfg.alone() || n.res.CPU == 0 && n.res.Memory == 0 {
		return nil
	}
	r := n.launcher.Report()
	if least := launch.Tier(n.cfg.RequireIsolation); !r.Tier.AtLeast(least) {
		return fmt.Errorf("%w: isolation %q is required, but this machine allows only %q: %v",
			ErrConfig, least, r.Tier, r.Missing)
	}
	if len(n.cfg.Hide) > 0 && (r.Tier == launch.TierProcessGroup || !r.Namespaces && r.LandlockABI == 0) {
		return fmt.Errorf("%w: hide %s from tasks: that takes namespaces or Landlock, and this peer's isolation %q "+
			"has neither; see raygo-peer doctor", ErrConfig, n.cfg.Hide[0], r.Tier)
	}
	if !r.Tier.AtLeast(launch.TierNamespaces) {
		n.log.Warn("tasks are not isolated from this user: "+r.Tier.Means(), "tier", r.Tier, "missing", r.Missing)
	}
	return nil
}

// leastTier is the weakest tier that one of this peer's own jobs may get. It is the strongest of
// those that anybody has asked for.
func (c *Config) leastTier(ofJob string) launch.Tier {
	asked := []string{c.Isolation, c.RequireIsolation, ofJob}
	if len(c.Hide) > 0 {
		asked = append(asked, string(launch.TierLandlock))
	}
	for _, tier := range launch.Tiers {
		if slices.Contains(asked, string(tier)) {
			return tier
		}
	}
	return launch.TierProcessGroup
}

// trusted reports whether the job's driver is the program that this peer belongs to. Isolating its
// tasks would protect nothing.
func (j *job) trusted() bool {
	return !j.guest && (j.n.cfg.Private || j.PID == os.Getpid())
}
