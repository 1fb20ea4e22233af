package node

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// maxPrograms bounds the programs kept for replay and for other peers. The oldest go first.
const maxPrograms = 64

// fetchLeft is the age at which a half-fetched program counts as abandoned.
const fetchLeft = time.Hour

// prunePrograms removes the least recently used programs. A running job is not harmed: this peer
// holds its program open, and others can fetch it again.
func prunePrograms(dir string, now time.Time, needed ...string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var kept []fs.FileInfo
	for _, e := range entries {
		info, err := e.Info()
		switch {
		case err != nil || !info.Mode().IsRegular(): // removed meanwhile, or not a program
		case slices.Contains(needed, e.Name()): // by a detached job, after a restart too
		case !strings.HasPrefix(e.Name(), "."):
			kept = append(kept, info)
		case now.Sub(info.ModTime()) > fetchLeft:
			_ = os.Remove(filepath.Join(dir, e.Name())) // tried again by the next peer
		}
	}
	slices.SortFunc(kept, func(a, b fs.FileInfo) int {
		return cmp.Compare(b.ModTime().UnixNano(), a.ModTime().UnixNano())
	})
	for _, old := range kept[min(len(kept), maxPrograms):] {
		if err := os.Remove(filepath.Join(dir, old.Name())); err != nil {
			return err
		}
	}
	return nil
}

// usedProgram notes that a kept program is used now, and makes room.
func (n *Node) usedProgram(name string) {
	now := time.Now()
	path := filepath.Join(n.dir.programs(), name)
	if err := os.Chtimes(path, now, now); err != nil {
		n.log.Debug("note that a program is used", "program", name, "err", err)
	}
	needed, err := n.jobLogs.dir.Programs(now)
	if err == nil {
		err = prunePrograms(n.dir.programs(), now, needed...)
	}
	if err != nil {
		n.log.Warn("remove old programs", "err", err)
	}
}
