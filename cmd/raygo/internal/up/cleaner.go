package up

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"syscall"
	"time"

	"github.com/raygo/raygo/cmd/raygo/internal/autoscaler"
	"github.com/raygo/raygo/internal/platform"
	"github.com/raygo/raygo/node"
)

// A Slurm job or an SSH session ends with its peer, but a rented machine costs until somebody runs the
// command of --remove. So with that provider a second process, the cleaner, waits beside the autoscaler. When the
// autoscaler dies, it removes each machine whose peer has left, and adds none.

// CleanerFlag is the hidden flag that makes raygo up run as the cleaner. Its value is the cluster's
// Dir.
const CleanerFlag = "cleaner"

// cleanerArg is the argument that makes a process the cleaner of d, and by which runs recognizes it.
func (d Dir) cleanerArg() string { return "--" + CleanerFlag + "=" + string(d) }

// keepCleaner starts the cleaner if the cluster needs one and it does not run.
func (l *loop) keepCleaner() error {
	if l.Config.Remove == "" || runs(l.CleanerPID, l.dir.cleanerArg()) {
		return nil
	}
	if err := l.dir.save(l.State); err != nil { // it finds the cluster by that
		return err
	}
	self, err := platform.Executable()
	if err != nil {
		return err
	}
	log, err := os.OpenFile(l.dir.Log(), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(self, "up", l.dir.cleanerArg())
	cmd.Stderr, cmd.SysProcAttr = log, &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	go func() { _ = cmd.Wait() }() // its messages say why it ended
	l.CleanerPID = cmd.Process.Pid
	return nil
}

// stopCleaner ends the cleaner if it runs.
func (s *State) stopCleaner(d Dir) error { return stopProcess(s.CleanerPID, d.cleanerArg()) }

// Clean runs this process as the cleaner of d. It waits for the autoscaler's lock, which becomes free
// when the autoscaler ends, and then removes machines as their peers leave. It returns when no machine
// is left, or ctx ends.
func Clean(ctx context.Context, d Dir, notes io.Writer) (err error) {
	s, err := d.Load()
	if err != nil {
		return err
	}
	// The peer of this machine leaves when it is idle, so the cleaner has links of its own. They are made
	// now, to miss no goodbye.
	client, err := startOwnPeer(node.Config{Client: true, ClusterKeyFile: d.path(keyName), Bootstrap: s.PeerAddrs})
	if err != nil {
		return fmt.Errorf("the cleaner cannot reach the cluster: %w", err)
	}
	defer func() { err = errors.Join(err, client.stop()) }()
	lock, err := d.awaitLock(ctx, decideEvery/4, func() {})
	if ctx.Err() != nil {
		return nil
	} else if err != nil {
		return err
	}
	defer lock.Close()
	s, err = d.Load()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case s.CleanerPID != os.Getpid():
		return nil
	}
	l := newLoop(d, s, notes)
	l.local, l.cleaning = &localPeer{Ready: client.ready}, true
	l.note("the autoscaler has ended: machines are removed when their peers leave, and none is added")
	return errors.Join(l.run(ctx), d.save(s))
}

// carryOn restarts the removals that the previous autoscaler or cleaner had begun, and each machine's time to join.
func (l *loop) carryOn(ctx context.Context) {
	for _, m := range l.Machines {
		// One that was being added may be there or not. If it does not join in time, it is removed.
		m.Adding, m.Seen = false, time.Now()
		if m.Removing {
			l.remove(ctx, autoscaler.Removal{Machine: m})
		}
	}
}
