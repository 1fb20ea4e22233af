package memoizer

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raygo/raygo/internal/lockdir"
)

// Counting the files takes long, so the processes that share a directory keep a count in the usage file. Each adds
// to it before it writes, for many small results at once. The count is therefore too high after a process has
// ended, or results were removed. When it reaches the limit, the files are counted and the oldest are removed.

const (
	usageName = "usage"
	// blockSize is the unit in which file systems usually give room.
	blockSize = 4 << 10
	// folderSize is the room for an empty folder and its description.
	folderSize = 2 * blockSize
	// creditShare says that a process adds 1/256 of the limit to the count at a time.
	creditShare = 256
	// spareShare says that an eviction frees 1/8 of the limit, so that the next one is far off.
	spareShare = 8
	// lockWait is how long a write waits for another process's eviction. That process may be frozen.
	lockWait = 30 * time.Second
)

func onDisk(size int64) int64 { return (size + blockSize - 1) / blockSize * blockSize }

// reserve makes room for size bytes, or says why there is none.
func (d *Disk) reserve(size int64) error {
	switch {
	case d.cfg.Path == "":
		return errors.New("the peer's user has no home directory: set XDG_DATA_HOME")
	case d.cfg.Limit <= 0:
		return errors.New("the peer's cache is turned off (raygo-peer --cache-size)")
	case size+folderSize > d.cfg.Limit:
		return fmt.Errorf("it takes %d bytes, and the cache holds %d: raise raygo-peer --cache-size, or set "+
			"RAYGO_CACHE_SIZE", size, d.cfg.Limit)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if size > d.credit {
		more := max(size, d.cfg.Limit/creditShare)
		if err := d.addToUsage(more); err != nil {
			return err
		}
		d.credit = more
	}
	if err := d.freeDisk(size); err != nil {
		return err
	}
	d.credit -= size
	d.tooMuch = 0
	return nil
}

// addToUsage adds to the count in the usage file, after an eviction if that would exceed the limit.
func (d *Disk) addToUsage(more int64) (err error) {
	file, err := d.lockUsage()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	text, err := io.ReadAll(io.LimitReader(file, blockSize))
	if err != nil {
		return err
	}
	used, unreadable := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if unreadable != nil || used < 0 || used > d.cfg.Limit-more {
		target := func(int64) int64 { return d.cfg.Limit - max(more, d.cfg.Limit/spareShare) }
		if used, err = d.evict(target); err != nil {
			return err
		}
	}
	d.Used.Store(used + more)
	text = fmt.Appendf(nil, "%20d\n", used+more)
	if _, err := file.WriteAt(text, 0); err != nil {
		return err
	}
	return file.Truncate(int64(len(text)))
}

// lockUsage opens the usage file, and keeps other processes from it until it is closed.
func (d *Disk) lockUsage() (*os.File, error) {
	if err := os.MkdirAll(d.cfg.Path, 0o700); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(filepath.Join(d.cfg.Path, usageName), os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, err
	}
	for end := time.Now().Add(lockWait); ; time.Sleep(time.Millisecond) {
		err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB)
		if err == nil || lockdir.Unsupported(err) {
			return file, nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) || time.Now().After(end) {
			return nil, errors.Join(fmt.Errorf("lock %s: %w", file.Name(), err), file.Close())
		}
	}
}

// folder is a function's folder, as a scan has found it.
type folder struct {
	path string
	// files counts its results and drafts.
	files int
}

// file is a result or a draft.
type file struct {
	folder *folder
	name   string
	size   int64
	used   int64 // in Unix nanoseconds
}

// folders lists the folders of all functions.
func (d *Disk) folders() (all []*folder, err error) {
	entries, err := os.ReadDir(d.cfg.Path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, e := range entries {
		if e.IsDir() {
			all = append(all, &folder{path: filepath.Join(d.cfg.Path, e.Name())})
		}
	}
	return all, err
}

// scan lists the files of a folder, without its description. Those that vanish meanwhile are left out.
func (f *folder) scan(steps *atomic.Int64) (files []file) {
	entries, _ := os.ReadDir(f.path)
	for _, e := range entries {
		steps.Add(1)
		if info, err := e.Info(); err == nil && e.Name() != aboutName {
			files = append(files, file{f, e.Name(), onDisk(info.Size()), info.ModTime().UnixNano()})
		}
	}
	f.files = len(files)
	return files
}

// evict counts the bytes in use, asks keep how many may stay, and removes the results that were used least recently.
// It returns the bytes that are left.
func (d *Disk) evict(keep func(used int64) int64) (used int64, err error) {
	folders, err := d.folders()
	if err != nil {
		return 0, err
	}
	var files []file
	for _, f := range folders {
		files = append(files, f.scan(&d.Swept)...)
		used += folderSize
	}
	for _, f := range files {
		used += f.size
	}
	target := keep(used)
	slices.SortFunc(files, func(a, b file) int { return cmp.Compare(a.used, b.used) })
	for _, f := range files {
		if used <= target {
			break
		}
		err := os.Remove(filepath.Join(f.folder.path, f.name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return 0, err
		}
		d.Evicted.Add(1)
		d.Swept.Add(1)
		d.LastEvicted.Store(f.used)
		used -= f.size
		f.folder.files--
		if f.folder.files == 0 && os.RemoveAll(f.folder.path) == nil {
			used -= folderSize
		}
	}
	return used, nil
}
