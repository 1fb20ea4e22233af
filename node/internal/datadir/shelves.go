package datadir

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/jobdir"
	"github.com/raygo/raygo/internal/lockdir"
	"github.com/raygo/raygo/node/internal/startup"
)

// ShelfIn is where a data directory keeps the files of jobs. Package jobdir says what a shelf is.
func ShelfIn(dataDir string) string { return filepath.Join(dataDir, "files") }

// keptDir is the shelf, in the user's data directory, of the peers whose own directories are temporary.
const keptDir = "kept"

// OpenShelves chooses the shelves. named is the directory that the user has chosen for them, or "". temporary says that
// neither it nor the data directory lasts.
func (d *Dir) OpenShelves(named string, temporary bool) (err error) {
	if !d.Private {
		d.OwnShelf = ShelfIn(d.Path)
	}
	switch {
	case named != "":
		d.TempShelf = privateParentIn(named) // the named directory may be open to all, as /tmp is
		if err = os.MkdirAll(named, 0o700); err == nil {
			d.namedShelf, err = lockdir.Share(d.TempShelf)
		}
	case d.tempLock != nil:
		d.TempShelf = filepath.Dir(d.scratch)
	case d.Private || temporary:
		d.TempShelf, err = d.user.privateParent()
	}
	if err != nil {
		return fmt.Errorf("%w: make the directory for the files of jobs: %w; choose another with --files-dir",
			startup.ErrConfig, err)
	}
	switch {
	case named != "" && !temporary:
		d.LastingShelf, d.TempShelf = d.TempShelf, ""
	case d.Private || temporary:
		d.LastingShelf = d.holdUsersShelf()
	default:
		d.LastingShelf = d.OwnShelf
	}
	d.Shelf = d.LastingShelf
	if d.TempShelf != "" && !d.canRunOnLastingShelf() {
		d.Shelf = d.TempShelf
	}
	return nil
}

// NamedShelf returns the shelf in the directory that was named to OpenShelves.
func (d *Dir) NamedShelf() string { return d.namedShelf.Path() }

// holdUsersShelf returns the path of keptDir, or "" if the user has no home to write to.
func (d *Dir) holdUsersShelf() string {
	data, err := OfHost()
	if err != nil {
		return ""
	}
	for dir := data; !exists(dir) && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		d.madeInHome = append(d.madeInHome, dir)
	}
	if makeInHome(data) != nil || unix.Access(data, unix.W_OK) != nil {
		return ""
	}
	shelf := filepath.Join(data, keptDir)
	d.usersShelf, _ = lockdir.Share(shelf) // a file system without modes refuses, and the shelf then simply stays
	return shelf
}

// KeepPackages makes Packages a directory that outlasts the peer, if its jobs run on a shelf that does. Cleaners of a
// temporary shelf would leave half of a package. The directory serves one peer at a time, since each removes the
// packages that its own jobs do not use.
func (d *Dir) KeepPackages() {
	path := filepath.Join(d.Shelf, packagesDir)
	if d.Shelf == "" || d.Shelf != d.LastingShelf || os.MkdirAll(path, 0o700) != nil {
		return
	}
	dir, err := os.Open(path)
	if err != nil {
		return
	}
	if unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB) != nil {
		_ = dir.Close()
		return
	}
	d.packages = dir
}

// releasePackages undoes KeepPackages, and removes the directory if nothing was installed.
func (d *Dir) releasePackages() {
	if d.packages == nil {
		return
	}
	identities, _ := d.packages.Readdirnames(0) // what is not listed stays
	for _, name := range append(identities, "") {
		_ = unix.Rmdir(filepath.Join(d.packages.Name(), name)) // it fails unless the directory is empty
	}
	_ = d.packages.Close()
}

// releaseShelves removes the shelves that are empty and unused, so that a program without files leaves nothing behind.
func (d *Dir) releaseShelves() {
	d.releasePackages()
	d.namedShelf.Release()
	d.usersShelf.Release()
	for _, dir := range d.madeInHome {
		_ = unix.Rmdir(dir) // it fails unless the directory is empty
	}
}

// canRunOnLastingShelf reports whether that is also a place for the temporary files and the packages of jobs. It is not
// if it is shared or nearly full, or if the user has chosen another disk for such things.
func (d *Dir) canRunOnLastingShelf() bool {
	data := filepath.Dir(d.LastingShelf)
	var lasting, temp unix.Stat_t
	if d.LastingShelf == "" || filepath.Base(filepath.Dir(data)) == hostsDir || lockdir.OnNetwork(data) ||
		unix.Stat(data, &lasting) != nil || unix.Stat(d.TempShelf, &temp) != nil {
		return false
	}
	_, spare := jobdir.Shelf{Dir: data}.Room()
	return lasting.Dev == temp.Dev || (filepath.Dir(d.TempShelf) == "/tmp" && spare > 0)
}

// Shelves lists the places where this user's peers keep the files of jobs by default, and those of peers that had one
// of dirs as their data directory or their directory for files.
func Shelves(dirs []string) (all []string) {
	if base, err := Default(); err == nil {
		all = append(all, filepath.Join(base, "private"))
		hosts, _ := filepath.Glob(filepath.Join(base, hostsDir, "*")) // those that share this home
		for _, data := range append(hosts, base) {
			all = append(all, ShelfIn(data), filepath.Join(data, keptDir))
		}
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
