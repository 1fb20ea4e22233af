package launch

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// Drain tells all workers, and those that start later, that the peer drains. SIGTERM does not end
// them from then on.
func (l *Launcher) Drain() {
	l.draining.Store(true)
	l.mu.Lock()
	sandboxes := slices.Collect(maps.Values(l.sandboxes))
	l.mu.Unlock()
	for _, box := range sandboxes {
		select {
		case <-box.ready:
			l.announceDrain(box)
		default: // its first worker will find it out
		}
	}
}

// drainFile exists while the peer drains. See package draining.
func (box *sandbox) drainFile() string { return filepath.Join(box.dir, "draining") }

// announceDrain makes a sandbox's drainFile if the peer drains. A sandbox without a directory has no workers.
func (l *Launcher) announceDrain(box *sandbox) {
	if !l.draining.Load() || box.dir == "" {
		return
	}
	f, err := os.OpenFile(box.drainFile(), os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		err = f.Close()
	}
	if err != nil && !errors.Is(err, fs.ErrExist) && !errors.Is(err, fs.ErrNotExist) {
		l.log.Warn("tell workers that the peer drains; SIGTERM will end them", "job", box.job, "err", err)
	}
}
