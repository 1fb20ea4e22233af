package workers

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/user"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/node/internal/jobs"
	"github.com/raygo/raygo/node/internal/startup"
)

// Isolation is what a peer's user has asked for, as the fields of node.Config have it.
type Isolation struct {
	// Most is the strongest tier of isolation to use: node.Config.Isolation.
	Most string
	// Required is the weakest tier that is acceptable: node.Config.RequireIsolation.
	Required string
	// Hide has the paths that tasks must not see.
	Hide []string
	// Private says that the peer was started for one program, and ends with it.
	Private bool
	Alone   bool // no other peer can join
}

// oneProgram reports whether the peer serves only the program that it belongs to.
func (i *Isolation) oneProgram() bool { return i.Private && i.Alone }

// MaxTier is the strongest tier that jobs here need.
func (i *Isolation) MaxTier() launch.Tier {
	if i.oneProgram() && i.Most == "" {
		return launch.TierProcessGroup
	}
	return launch.Tier(i.Most)
}

// Check warns if tasks are weakly isolated here. It fails if the machine does not allow what is
// required, or Hide cannot be kept from tasks.
func (i *Isolation) Check(l *launch.Launcher, log *slog.Logger) error {
	if i.oneProgram() {
		return nil
	}
	r := l.Report()
	if least := launch.Tier(i.Required); !r.Tier.AtLeast(least) {
		return fmt.Errorf("%w: isolation %q is required, but this machine allows only %q: %v",
			startup.ErrConfig, least, r.Tier, r.Missing)
	}
	if len(i.Hide) > 0 && (r.Tier == launch.TierProcessGroup || !r.Namespaces && r.LandlockABI == 0) {
		return fmt.Errorf("%w: hide %s from tasks: that takes namespaces or Landlock, and this peer's isolation %q "+
			"has neither; see raygo-peer doctor", startup.ErrConfig, i.Hide[0], r.Tier)
	}
	if i.refusesOthers(l) {
		log.Warn("this peer runs no other member's job, since it cannot isolate tasks: it runs only the jobs of this "+
			"user's machines, with this user's full permissions", "missing", r.Missing)
	} else if !r.Tier.AtLeast(launch.TierNamespaces) {
		log.Warn("tasks are not isolated from this user: a task can do "+r.Tier.Means(),
			"tier", r.Tier, "missing", r.Missing)
	}
	return nil
}

// leastTier is the weakest tier that one of this peer's own jobs may get. It is the strongest of
// those that anybody has asked for.
func (i *Isolation) leastTier(ofJob string) launch.Tier {
	asked := []string{i.Most, i.Required, ofJob}
	if len(i.Hide) > 0 {
		asked = append(asked, string(launch.TierLandlock))
	}
	for _, tier := range launch.Tiers {
		if slices.Contains(asked, string(tier)) {
			return tier
		}
	}
	return launch.TierProcessGroup
}

// trusts reports whether the job's driver is the program that this peer belongs to. Isolating its
// tasks would protect nothing.
func (i *Isolation) trusts(j *jobs.Job) bool {
	return !j.Guest && (i.Private || j.PID == os.Getpid())
}

// refusesOthers reports whether the peer cannot keep other members' tasks from its user's files, and that user has not
// asked to do without isolation.
func (i *Isolation) refusesOthers(l *launch.Launcher) bool {
	return !platform.IsLinux || l.Tier() == launch.TierProcessGroup && i.Most != string(launch.TierProcessGroup)
}

// errOthersJob is why such a peer hands tasks back.
var errOthersJob = errors.New("this peer runs no other member's job, since it cannot isolate tasks: on Linux, " +
	"'raygo-peer doctor' says what is missing; if both machines are yours, join them with a token made with --mine")

// Homes lists the home directory of the peer's user, by $HOME and by the account. A directory that others may write to,
// or that holds the system, is no home: containers set $HOME to /tmp or /.
func Homes() []string {
	homes := []string{os.Getenv("HOME")}
	if account, err := user.Current(); err == nil {
		homes = append(homes, account.HomeDir)
	}
	return slices.DeleteFunc(slices.Compact(homes), func(dir string) bool {
		var st unix.Stat_t
		return !filepath.IsAbs(dir) || filepath.Clean(dir) == "/" || unix.Stat(dir, &st) != nil ||
			int(st.Uid) != os.Getuid() || st.Mode&0o002 != 0
	})
}

// Tier names how workers are isolated by a launcher, which is nil in a simulation.
func Tier(l *launch.Launcher) string {
	if l == nil {
		return "simulated"
	}
	return string(l.Tier())
}
