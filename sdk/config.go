package raygo

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/model"
)

// InitOption is an option of Main and Init.
type InitOption func(*config) error

// Dialer is a custom way to find or start a peer. It returns the path of the peer's socket, and a
// function to call when the session is over. stop may be nil.
type Dialer func(ctx context.Context) (socket string, stop func() error, err error)

// config is what the options of Main and Init have set.
type config struct {
	address string
	// conn is set by WithConn. It takes precedence over all other ways to find a peer.
	conn func(context.Context) (*ipc.Conn, error)
	// inside says that the program runs in a simulation. Nothing is then left to the garbage
	// collector, whose cleanups would run outside virtual time.
	inside bool
	dialer Dialer
	own    Dialer // starts the embedded peer, if no address is given
	// place describes the peer that connect chose, for the user. It is "" if the program named its
	// peer.
	place       string
	jobName     string
	namespace   string
	logToDriver bool
	// binaries has the paths of other builds of the program, by os/arch.
	binaries map[string]string
	// python describes the packed copy of pythonDir. The method bundle sets it.
	python    *ipc.Python
	pythonDir string
	// packedDir describes the packed copy of workingDir, without excludes. packWorkingDir sets it.
	packedDir  *ipc.WorkingDir
	workingDir string
	excludes   []string
	detached   bool
	// attach is the ID of the detached job to join, or "" for a new job.
	attach  string
	script  *ipc.Script // set if the program submits itself
	private []string    // patterns of variables that tasks do not get
	// cleanup is set by CleanupTime. 0 means the default, and a negative value no time at all.
	cleanup   time.Duration
	drain     time.Duration // as in DrainTime
	reconnect time.Duration // as in Reconnect
	expire    time.Duration // as in ExpireAfter
	spans     Spans         // nil if the program has no tracing
}

func newConfig(opts []InitOption) (config, error) {
	c := config{logToDriver: true, reconnect: reconnectWait, expire: model.DefaultExpiry, drain: defaultDrain}
	if err := c.keepPrivate(strings.Fields(strings.ReplaceAll(os.Getenv(PrivateEnv), ",", " "))); err != nil {
		return c, fmt.Errorf("$%s: %w", PrivateEnv, err)
	}
	for _, o := range opts {
		if o == nil {
			continue
		}
		if err := o(&c); err != nil {
			return c, fmt.Errorf("init option: %w", err)
		}
	}
	return c, nil
}

// Address names the peer to attach to: unix:///path of its socket, a libp2p multiaddr that ends in /p2p/ID,
// host:port or ray://host. "auto" is this user's peer, or else the cluster that this machine has joined. "local" is a
// private peer.
func Address(address string) InitOption {
	return func(c *config) error { c.address = address; return nil }
}

// WithDialer attaches through d instead of an address. The socket that d returns must speak the
// protocol of internal/ipc. p2p.Connect uses this option.
func WithDialer(d Dialer) InitOption {
	return func(c *config) error { c.dialer = d; return nil }
}

// WithOwnPeer is like WithDialer, but Address and $RAYGO_ADDRESS override it. p2p.Embedded uses
// this option.
func WithOwnPeer(d Dialer) InitOption {
	return func(c *config) error { c.own = d; return nil }
}

// CleanupTime is how long running tasks have to clean up when the job ends, for whatever reason.
// Their contexts are cancelled first, and their processes are killed after this time. The default
// is 1.5 s and the limit a minute; 0 kills them at once.
func CleanupTime(d time.Duration) InitOption {
	return func(c *config) error {
		if d < 0 || d > ipc.MaxCleanup {
			return fmt.Errorf("CleanupTime(%s): want 0 to %s", d, ipc.MaxCleanup)
		}
		c.cleanup = d
		if d == 0 {
			c.cleanup = -1
		}
		return nil
	}
}

// DrainTime is how long [Main] lets the driver run on after SIGINT or SIGTERM, for example to finish
// the requests of a server. The default is 2.5 s. The signal still cancels the driver's context at
// once, so make the calls that are to finish with context.WithoutCancel(ctx).
func DrainTime(d time.Duration) InitOption {
	return func(c *config) error {
		if d < 0 {
			return fmt.Errorf("DrainTime(%s): the time is negative", d)
		}
		c.drain = d
		return nil
	}
}

// JobName sets the job's name in lists. The default is the program's name.
func JobName(name string) InitOption {
	return func(c *config) error { c.jobName = name; return nil }
}

// LogToDriver sets whether the output of tasks is printed on this process's stderr. The default is
// true.
func LogToDriver(on bool) InitOption {
	return func(c *config) error { c.logToDriver = on; return nil }
}

// Reconnect is how long the session tries to reach a lost peer before it gives up. The default is 5
// minutes; 0 gives up at once.
func Reconnect(d time.Duration) InitOption {
	return func(c *config) error { c.reconnect = max(d, 0); return nil }
}

// Binary names another build of this program, for peers of that platform. raygo
// run makes and names such builds by itself.
func Binary(goos, goarch, path string) InitOption {
	return func(c *config) error {
		abs, err := filepath.Abs(path)
		if err != nil || goos == "" || goarch == "" {
			return fmt.Errorf("Binary(%q, %q, %q): want an operating system, an architecture and a path",
				goos, goarch, path)
		}
		if c.binaries == nil {
			c.binaries = map[string]string{}
		}
		c.binaries[goos+"/"+goarch] = abs
		return nil
	}
}

// Detached lets the job outlive this process and its peer. If that peer dies or drains, another
// peer of the cluster takes over. Use Attach to return to the job.
//
// A large value from Put is saved on other peers in the background. Until then it is lost with its peer.
//
// A context cancels its calls as in any job, but the end of the driver cancels nothing. The driver
// ends when its function returns, when its session is closed or over, or when the context of Main or
// Init is cancelled, as by Ctrl-C.
//
//   - A deadline that passes while the driver is there cancels the call at once. Nobody watches it
//     after that: use the Timeout option for a limit that outlives the program.
//   - A cancel takes effect after one second, and only if the driver has not ended by then. So a defer
//     cancel() on the way out leaves the tasks running. If the way out takes longer, submit with
//     context.WithoutCancel(ctx).
//   - Cancel takes effect at once. Use it to stop a task just before the end.
//   - Once a session has lost its peer, a context does not cancel the calls that were made until then.
func Detached() InitOption {
	return func(c *config) error { c.detached = true; return nil }
}

// ExpireAfter ends a detached job, and frees its objects, when no task has run and no program has
// been attached for this long. By default that is a week, and never while the job keeps an object.
// 0 means never, and less than a second counts as a second. Session.EndJob ends the job at once.
func ExpireAfter(d time.Duration) InitOption {
	return func(c *config) error {
		if d < 0 {
			return fmt.Errorf("ExpireAfter(%s): want a positive duration, or 0 for never", d)
		}
		c.expire = d
		if d == model.DefaultExpiry { // A chosen time holds for kept objects too, so it must differ from the default.
			c.expire++
		}
		return nil
	}
}

// Attach joins a detached job, at any peer of the cluster. RefOf returns its refs.
func Attach(jobID string) InitOption {
	return func(c *config) error { c.attach = jobID; return nil }
}
