package python

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raygo/raygo/internal/atomicfile"
)

// Bounds on the sets of packages that no job uses. Those used longest ago go first. The last one
// stays whatever its size, or each run of its program would install it again.
const (
	maxUnused      = 8
	maxUnusedBytes = 10 << 30
)

// Cache keeps installed packages in Dir/IDENTITY/HASH. Identities share nothing, since a job
// decides what its installer writes.
type Cache struct {
	// Dir is made when it is first needed.
	Dir string

	mu    sync.Mutex // guards the maps, whose keys are directories
	used  map[string]*use
	sizes map[string]int64 // a set never changes, so it is measured once
	bytes atomic.Int64
}

// use is a set of packages that jobs use.
type use struct {
	jobs map[*Job]bool
	turn chan struct{} // full while somebody looks for the packages or installs them
}

// shelf is the directory of one identity's packages.
func (c *Cache) shelf(identity string) (string, error) {
	dir, err := filepath.Abs(filepath.Join(c.Dir, hash(identity)))
	if err != nil {
		return "", err
	}
	return dir, errors.Join(os.MkdirAll(dir, 0o700), os.Chmod(dir, 0o755))
}

// lock waits until nobody else installs to dir. The directory then stays until the job's Release.
func (c *Cache) lock(ctx context.Context, j *Job, dir string) (unlock func(), err error) {
	c.mu.Lock()
	if c.used == nil {
		c.used = map[string]*use{}
	}
	u := c.used[dir]
	if u == nil {
		u = &use{jobs: map[*Job]bool{}, turn: make(chan struct{}, 1)}
		c.used[dir] = u
	}
	u.jobs[j] = true
	c.mu.Unlock()
	select {
	case u.turn <- struct{}{}:
		_ = os.Chtimes(dir, time.Time{}, time.Now()) // it may not be there yet
		return func() { <-u.turn }, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Release says that a job has ended, and that no call of its Worker is under way.
func (c *Cache) Release(j *Job) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for dir, u := range c.used {
		delete(u.jobs, j)
		if len(u.jobs) == 0 {
			delete(c.used, dir)
		}
	}
}

// Bytes is the size of all sets, used or not, at the last Prune.
func (c *Cache) Bytes() int64 { return c.bytes.Load() }

// Prune removes the unused sets that are beyond the bounds.
func (c *Cache) Prune() error {
	top, err := filepath.Abs(c.Dir)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	var unused []string
	var total, unusedBytes int64
	last, sizes := map[string]time.Time{}, map[string]int64{}
	for _, dir := range glob(top, "*", "*") {
		name, unfinished := strings.CutSuffix(dir, partial)
		st, err := os.Stat(dir)
		if err != nil || unfinished && c.used[name] != nil {
			continue
		}
		sizes[dir] = c.sizes[dir]
		if sizes[dir] == 0 {
			sizes[dir] = sizeOf(dir)
		}
		total += sizes[dir]
		if c.used[name] == nil {
			unused, last[dir] = append(unused, dir), st.ModTime()
		}
	}
	slices.SortFunc(unused, func(a, b string) int { return last[b].Compare(last[a]) })
	for i, dir := range unused {
		unusedBytes += sizes[dir]
		if i >= maxUnused || i > 0 && unusedBytes > maxUnusedBytes {
			// A peer that is killed here must not leave half a set under the name of a whole one.
			err = errors.Join(err, os.Rename(dir, dir+".old"), os.RemoveAll(dir+".old"))
			total -= sizes[dir]
			delete(sizes, dir)
		}
	}
	c.sizes = sizes
	c.bytes.Store(total)
	return err
}

// sizeOf adds up the files below dir, as far as they can be read.
func sizeOf(dir string) (size int64) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if e.IsDir() {
			size += sizeOf(filepath.Join(dir, e.Name()))
		} else if st, err := e.Info(); err == nil {
			size += st.Size()
		}
	}
	return size
}

// partial ends the name of a directory that is being written.
const partial = ".partial"

// copyTree makes dir, whole or not at all, and readable for all. Files keep their times, by which
// Python knows that their bytecode is current. If it is to last, it is whole after a loss of power too.
func copyTree(from fs.FS, dir string, toLast bool) error {
	var names []string
	tmp := dir + partial
	err := errors.Join(os.RemoveAll(tmp), os.CopyFS(tmp, from))
	if err == nil {
		err = fs.WalkDir(os.DirFS(tmp), ".", func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.Type() == fs.ModeSymlink {
				return err
			}
			st, err := fs.Stat(from, name)
			if err != nil {
				return err
			}
			names = append(names, name)
			mode, path := fs.FileMode(0o644), filepath.Join(tmp, name)
			if st.Mode()&0o100 != 0 {
				mode = 0o755
			}
			return errors.Join(os.Chmod(path, mode), os.Chtimes(path, time.Time{}, st.ModTime()))
		})
	}
	if err == nil && toLast {
		err = syncTree(tmp, names)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(tmp))
	}
	return os.Rename(tmp, dir)
}

func syncTree(dir string, names []string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	return atomicfile.SyncTree(root, slices.Values(names))
}

func hash(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:12])
}
