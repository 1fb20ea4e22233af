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
	rooms := slices.Collect(maps.Values(l.rooms))
	l.mu.Unlock()
	for _, r := range rooms {
		select {
		case <-r.ready:
			l.announceDrain(r)
		default: // its first worker will find it out
		}
	}
}

// drainFile exists while the peer drains. See package draining.
func (r *room) drainFile() string { return filepath.Join(r.dir, "draining") }

// announceDrain makes a room's drainFile if the peer drains. A room without a directory has no workers.
func (l *Launcher) announceDrain(r *room) {
	if !l.draining.Load() || r.dir == "" {
		return
	}
	f, err := os.OpenFile(r.drainFile(), os.O_CREATE|os.O_EXCL, 0o600)
	if err == nil {
		err = f.Close()
	}
	if err != nil && !errors.Is(err, fs.ErrExist) && !errors.Is(err, fs.ErrNotExist) {
		l.log.Warn("tell workers that the peer drains; SIGTERM will end them", "job", r.job, "err", err)
	}
}
