// Package programs manages the directory of programs that a peer keeps for replays, for other peers and for detached
// jobs. Each file is named by the CID of its bytes.
package programs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/disk"
	"github.com/raygo/raygo/internal/process/launch"
	"github.com/raygo/raygo/objects"
)

// Bounds of the programs that are kept, apart from those that Dir.Needed names. The least recently used are removed
// first.
const (
	maxPrograms = 64
	maxBytes    = 4 << 30
)

// claimWait is how long a file counts as new. It then stays whatever its size, since its job may not have named it yet.
const claimWait = time.Minute

// fetchLeft is the age at which a temporary file, whose name begins with a dot, counts as left behind by an unfinished
// copy or fetch, and is removed.
const fetchLeft = time.Hour

// resumeWait is how long after a restart the files stay that were needed before it. An archive counts as needed only
// once its job has resumed, and an upload over HTTP only when it is submitted, which may be half an hour later.
const resumeWait = time.Hour

// Dir is the directory of programs. A program's name in it is its content ID (CID), which is a hash of its bytes. All
// exported fields must be set. Dir is safe for concurrent use.
type Dir struct {
	Path string
	// Needed names the programs that must stay, however old they are.
	Needed func(now time.Time) ([]string, error)
	// Checked is called with the manifest of each program that Keep or Open has hashed, so that the peer need not hash
	// the file again.
	Checked func(objects.Manifest)
	Logger  *slog.Logger

	// inherited names the files that stay until inheritedUntil. Only Resume writes them.
	inherited      []string
	inheritedUntil time.Time
}

// Resume keeps the files that the peer's last run needed, for resumeWait. They are the newest, because Used marks them
// all at once. Call it before the other methods.
func (d *Dir) Resume() {
	entries, _ := os.ReadDir(d.Path) // Used reports the error
	usedAt := map[string]time.Time{}
	var newest time.Time
	for _, e := range entries {
		info, err := e.Info()
		if err != nil || strings.HasPrefix(e.Name(), ".") {
			continue
		}
		usedAt[e.Name()] = info.ModTime()
		if info.ModTime().After(newest) {
			newest = info.ModTime()
		}
	}
	for name, at := range usedAt {
		if newest.Sub(at) < time.Minute { // Two calls of Used may have overlapped.
			d.inherited = append(d.inherited, name)
		}
	}
	d.inheritedUntil = time.Now().Add(resumeWait)
}

// File returns the path of the program with this name, whether or not it exists.
func (d *Dir) File(name string) string { return filepath.Join(d.Path, name) }

// Keep copies a program into the directory, unless it is there, and returns its name.
func (d *Dir) Keep(ctx context.Context, p *launch.Program) (string, error) {
	var m objects.Manifest
	name, _, err := p.Keep(ctx, d.Path, nameInto(&m))
	if err == nil {
		d.Checked(m)
		_ = os.Chtimes(d.File(name), time.Time{}, time.Now()) // An old copy would be the next to go.
	}
	return name, err
}

// Sync makes a kept file survive a loss of power. Without that it is only checked when it is opened.
func (d *Dir) Sync(name string) error { return atomicfile.Sync(d.File(name), d.Path) }

// Draft returns an empty file without a name, on the directory's disk.
func (d *Dir) Draft() (*os.File, error) {
	if err := os.MkdirAll(d.Path, 0o700); err != nil {
		return nil, err
	}
	f, err := os.CreateTemp(d.Path, ".draft-*")
	if err == nil {
		_ = os.Remove(f.Name()) // or prune does
	}
	return f, err
}

// Open opens a kept program and checks it against its CID. It sets a damaged one aside.
func (d *Dir) Open(name string) (*launch.Program, error) {
	path := d.File(name)
	prog, err := launch.OpenFile(path)
	if err != nil {
		return nil, err
	}
	var m objects.Manifest
	id, err := prog.ID(nameInto(&m))
	if err == nil && id == name {
		d.Checked(m)
		return prog, nil
	}
	_ = prog.Close()
	if err != nil {
		return nil, err
	}
	return nil, errors.Join(fmt.Errorf("stored program %s does not match its hash: %w",
		path, objects.ErrCorrupt), disk.SetAside(path))
}

// nameInto returns a function that hashes a program and returns its CID as text. That function also stores the
// program's manifest in m.
func nameInto(m *objects.Manifest) func(r io.ReaderAt, size int64) (string, error) {
	return func(r io.ReaderAt, size int64) (name string, err error) {
		if *m, err = objects.ManifestOf(r, size); err != nil {
			return "", fmt.Errorf("hash a program: %w", err)
		}
		return m.CID().String(), nil
	}
}

// prune removes the least recently used programs beyond the bounds, except those that are needed, and old temporary
// files.
func prune(dir string, now time.Time, needed ...string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var kept []fs.FileInfo
	for _, e := range entries {
		info, err := e.Info()
		switch {
		case err != nil || !info.Mode().IsRegular(): // removed meanwhile, or not a program
		case strings.HasSuffix(e.Name(), disk.Damaged):
		case slices.Contains(needed, e.Name()):
		case !strings.HasPrefix(e.Name(), "."):
			kept = append(kept, info)
		case now.Sub(info.ModTime()) > fetchLeft:
			_ = os.Remove(filepath.Join(dir, e.Name())) // tried again by the next peer
		}
	}
	slices.SortFunc(kept, func(a, b fs.FileInfo) int {
		return cmp.Compare(b.ModTime().UnixNano(), a.ModTime().UnixNano())
	})
	var bytes int64
	for i, old := range kept {
		bytes += old.Size()
		if i < maxPrograms && (bytes <= maxBytes || now.Sub(old.ModTime()) < claimWait) {
			continue
		}
		if err := os.Remove(filepath.Join(dir, old.Name())); err != nil {
			return err
		}
	}
	return nil
}

// Used marks a program as just used, by setting its modification time, and removes old programs if there are too many.
// Errors are only logged.
func (d *Dir) Used(name string) {
	now := time.Now()
	if err := os.Chtimes(d.File(name), now, now); err != nil {
		d.Logger.Debug("note that a program is used", "program", name, "err", err)
	}
	needed, err := d.Needed(now)
	for _, other := range needed { // for Resume
		_ = os.Chtimes(d.File(other), now, now) // It may still be on its way.
	}
	if now.Before(d.inheritedUntil) {
		needed = slices.Concat(needed, d.inherited)
	}
	if err == nil {
		err = prune(d.Path, now, needed...)
	}
	if err != nil {
		d.Logger.Warn("remove old programs", "err", err)
	}
}
