package datadir

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/raygo/raygo/internal/lockdir"
	"github.com/raygo/raygo/node/internal/startup"
	"github.com/raygo/raygo/sdk/ipc"
)

// ShelfIn is where a data directory keeps the files of jobs. Package jobdir says what a shelf is.
func ShelfIn(dataDir string) string { return filepath.Join(dataDir, "files") }

// OpenShelves sets Shelf and LastingShelf. Jobs run on the disk of the scratch space, but never in a directory that
// goes with the peer. If the user has named a directory, they run below that.
func (d *Dir) OpenShelves(named string) (err error) {
	if !d.Private {
		d.LastingShelf = ShelfIn(d.Path)
	}
	switch {
	case named != "":
		d.Shelf = privateParentIn(named) // the named directory may be open to all, as /tmp is
		if err = os.MkdirAll(named, 0o700); err == nil {
			d.namedShelf, err = lockdir.Share(d.Shelf)
		}
	case d.tempLock != nil:
		d.Shelf = filepath.Dir(d.scratch)
	case d.Private:
		d.Shelf, err = d.user.privateParent()
	default:
		d.Shelf = d.LastingShelf
	}
	if err != nil {
		return fmt.Errorf("%w: make the directory for the files of jobs: %w; choose another with --files-dir",
			startup.ErrConfig, err)
	}
	return nil
}

// Shelves lists the places where this user's peers keep the files of jobs by default, and those of peers that had one
// of dirs as their data directory or their directory for files.
func Shelves(dirs []string) (all []string) {
	if data, err := OfHost(); err == nil {
		all = append(all, ShelfIn(data))
	}
	if base, err := Default(); err == nil {
		all = append(all, filepath.Join(base, "private"))
		others, _ := filepath.Glob(ShelfIn(filepath.Join(base, "hosts", "*"))) // of hosts that share this home
		all = append(all, others...)
	}
	for _, dir := range dirs {
		if exists(filepath.Join(dir, "logs")) {
			all = append(all, ShelfIn(Absolute(dir)))
		}
	}
	for _, dir := range append([]string{os.TempDir(), os.Getenv("RAY_TMPDIR")}, dirs...) {
		shelf := privateParentIn(dir)
		if dir != "" && ipc.CheckSocketDir(filepath.Join(shelf, "any")) == nil { // another user could have made it
			all = append(all, shelf)
		}
	}
	return all
}
