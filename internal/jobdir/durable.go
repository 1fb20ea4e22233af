package jobdir

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/platform"
)

// A folder is synced when its program ends, and before it is recorded as closed or as a whole copy. So only one that
// was open when its machine stopped can have files that are cut short.

// writeBack is more than a kernel waits before it writes a file to the disk by itself.
const writeBack = 15 * time.Minute

// Sync makes the files that the folder has now survive a loss of power. It sets Synced, but does not save the record.
func (f *Folder) Sync() error {
	t, err := openTree(f)
	if err != nil {
		return err
	}
	defer t.root.Close()
	began := time.Now()
	settled := time.Unix(0, f.Synced).Add(-coarsestClock)
	err = atomicfile.SyncTree(t.root, func(yield func(string) bool) {
		for e := range t.entries("") {
			isFile := e.Link == "" && e.Unreadable == ""
			if isFile && t.changed(e.Path).After(settled) && !yield(e.Path) {
				return
			}
		}
		if f.InUse() && yield(givenByPeer) {
			yield(givenByWorker)
		}
	})
	if err == nil {
		err = atomicfile.Sync(filepath.Dir(f.path))
	}
	if err == nil {
		f.Synced = began.UnixNano()
	}
	return err
}

// SyncGiven is for the peer, before a submitted program starts. It makes the list of the files that came with the
// program survive a loss of power. Without it, a restart would take what is left of them for the program's output.
func SyncGiven(dir string) error { return syncList(dir, givenByPeer) }

// SyncGivenByWorker is the same for a worker, after its last call of Give.
func SyncGivenByWorker(dir string) error {
	return syncList(filepath.Join(dir, Tmp), filepath.Base(givenByWorker))
}

func syncList(dir, list string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return atomicfile.SyncTree(root, slices.Values([]string{list}))
}

// hasRebooted reports whether the machine has stopped since the folder was opened.
func (f *Folder) hasRebooted() bool {
	now := platform.BootID()
	return f.Boot != "" && now != "" && f.Boot != now
}

// checkAfterReboot counts in Unsynced the files that may not have reached the disk. It removes those that came with the
// program and were cut short: they would count as written, and replace the whole ones when the program restarts.
func (f *Folder) checkAfterReboot() {
	t, err := openTree(f)
	if err != nil {
		return // whoever lists the folder gets this error
	}
	defer t.root.Close()
	safe := time.Unix(0, f.Synced)
	for e := range t.entries("") {
		if written := t.changed(e.Path).Add(-writeBack); written.After(safe) {
			safe = written
		}
	}
	given := t.given.withoutSizes()
	// A task does not wait for a sync of the lists. Without them, only the time tells which files were unpacked.
	peersEnd, workersEnd := t.endOfLostList(givenByPeer), t.endOfLostList(givenByWorker)
	for e := range t.entries("") {
		changed := t.changed(e.Path)
		isBackdated := changed.Sub(time.Unix(0, e.Modified)) > coarsestClock-time.Second
		wasUnpacked := isBackdated && changed.After(safe) && (changed.Before(peersEnd) || changed.Before(workersEnd))
		switch {
		case e.Link != "", e.Unreadable != "":
		case given[stampOf(e.Path, 0, e.Modified)], wasUnpacked && e.Size == 0:
			_ = t.root.Remove(e.Path) // or it is listed
		case changed.After(safe):
			f.Unsynced++
		}
	}
}

// endOfLostList returns when the last file of a list was in place, or the zero time unless a power cut has emptied it.
func (t *tree) endOfLostList(list string) time.Time {
	const renaming = 20 * time.Millisecond
	info, err := t.root.Lstat(list)
	if err != nil || info.Size() > 0 {
		return time.Time{}
	}
	return info.ModTime().Add(renaming)
}
