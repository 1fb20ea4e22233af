package memoizer

import (
	"errors"
	"fmt"
	"io/fs"

	"golang.org/x/sys/unix"
)

// Cached results can be computed again, so they give way to all other writes, and to newer results.

// spareOfDisk is the share of the disk that an eviction frees beyond the need, so that the next one is far off.
const spareOfDisk = 0.02

// space describes the cache's disk.
type space struct {
	// used and total are in bytes.
	used, total float64
	// files and maxFiles count inodes. They are zero if the file system has no limit.
	files, maxFiles float64
}

func (d *Disk) space() (space, error) {
	var stat unix.Statfs_t
	if err := unix.Statfs(d.cfg.Path, &stat); err != nil {
		return space{}, fmt.Errorf("size of the disk of %s: %w", d.cfg.Path, err)
	}
	s := space{used: float64(stat.Blocks-stat.Bfree) * float64(stat.Bsize)}
	s.total = s.used + float64(stat.Bavail)*float64(stat.Bsize)
	if stat.Files > stat.Ffree {
		s.files, s.maxFiles = float64(stat.Files-stat.Ffree), float64(stat.Files)
	}
	return s, nil
}

// excess returns by how many bytes a write would exceed a share of the disk. A file too many counts as a page.
func (s space) excess(size int64, share float64) int64 {
	if s.total == 0 {
		return 0
	}
	return int64(max(0, s.used+float64(size)-share*s.total, (s.files-share*s.maxFiles)*blockSize))
}

func (d *Disk) spare(s space) int64 { return min(int64(spareOfDisk*s.total), d.cfg.Limit/spareShare) }

// freeDisk evicts results if size more bytes would fill too much of the disk. It returns an error, and evicts
// nothing, if that cannot be enough. d.mu is held.
func (d *Disk) freeDisk(size int64) error {
	s, err := d.space()
	if errors.Is(err, fs.ErrNotExist) { // the user has removed the directory, and the count with it
		if err = d.addToUsage(d.credit); err == nil {
			s, err = d.space()
		}
	}
	excess := s.excess(size, d.cfg.DiskHigh)
	if err != nil || excess == 0 {
		return err
	}
	isEnough := false
	if d.tooMuch == 0 || excess < d.tooMuch {
		_, err = d.evict(func(used int64) int64 {
			isEnough = used >= excess
			if !isEnough {
				d.tooMuch = used + 1
				return used
			}
			return used - excess - d.spare(s)
		})
	}
	if err == nil && !isEnough {
		return fmt.Errorf("the disk of %s would be over %.4g %% full: free some space", d.cfg.Path, 100*d.cfg.DiskHigh)
	}
	return err
}

// Yield evicts results so that size bytes can be written in dir, if that is on the cache's disk. failed is the error
// of an earlier try, or nil. Only such an error shows that a quota is used up.
func (d *Disk) Yield(dir string, size int64, failed error) error {
	var own, other unix.Stat_t
	isShared := unix.Stat(d.cfg.Path, &own) == nil && unix.Stat(dir, &other) == nil && own.Dev == other.Dev
	if !isShared {
		return nil
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	s, err := d.space()
	if err != nil {
		return err
	}
	excess := s.excess(size, d.cfg.OthersHigh)
	switch {
	case excess > 0:
		_, err = d.evict(func(used int64) int64 { return used - excess - d.spare(s) })
	case lacksRoom(failed):
		_, err = d.evict(func(used int64) int64 { return min(used-size, used/2) })
	}
	return err
}

func lacksRoom(err error) bool { return errors.Is(err, unix.ENOSPC) || errors.Is(err, unix.EDQUOT) }
