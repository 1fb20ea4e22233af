package memoizer

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/objects"
)

const (
	// maxAbouts bounds an aboutCache. At the bound it is emptied.
	maxAbouts = 256
	// redescribeEvery is how often at most one process replaces a function's parts. Closures take turns with theirs.
	redescribeEvery = time.Second
)

// about is the content of the file aboutName.
type about struct {
	User string `json:"user"`
	Function
	Parts map[string]string `json:"parts,omitempty"`
}

// aboutCache has the descriptions that were read, by folder. Parsing one would cost more than reading a small result.
type aboutCache struct {
	mu    sync.Mutex // guards the rest
	known map[string]knownAbout
	// replaced is the folder whose parts were replaced last, at replacedAt.
	replaced   string
	replacedAt time.Time
}

type knownAbout struct {
	about
	info fs.FileInfo
}

func (c *aboutCache) read(folder string) (a about, err error) {
	path := filepath.Join(folder, aboutName)
	info, err := os.Stat(path)
	if err != nil {
		return a, err
	}
	c.mu.Lock()
	old, isKnown := c.known[folder]
	c.mu.Unlock()
	if isKnown && os.SameFile(old.info, info) && old.info.Size() == info.Size() &&
		old.info.ModTime().Equal(info.ModTime()) {
		return old.about, nil
	}
	text, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(text, &a)
	}
	if err != nil {
		return a, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.known == nil || len(c.known) >= maxAbouts {
		c.known = map[string]knownAbout{}
	}
	c.known[folder] = knownAbout{a, info}
	return a, nil
}

// takeTurn reports whether a folder's parts may be replaced now.
func (c *aboutCache) takeTurn(folder string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.replaced == folder && time.Since(c.replacedAt) < redescribeEvery {
		return false
	}
	c.replaced, c.replacedAt = folder, time.Now()
	return true
}

// Parts returns those of the last write for an entry's function, and reports whether there are results of it.
func (d *Disk) Parts(e Entry) (parts map[string]string, ok bool) {
	a, err := d.abouts.read(filepath.Dir(d.pathOf(e)))
	return a.Parts, err == nil
}

// describe makes or mends a function's folder, and notes its parts. Another process may remove it at any time.
func (d *Disk) describe(folder string, a about) error {
	if d.checkAbout(folder, Entry{User: a.User, Function: a.Key()}) == nil {
		old, _ := d.abouts.read(folder)
		if len(a.Parts) == 0 || maps.Equal(old.Parts, a.Parts) || !d.abouts.takeTurn(folder) {
			return nil
		}
	}
	text, err := json.Marshal(a)
	if err != nil {
		return err
	}
	if err := d.reserve(folderSize); err != nil {
		return err
	}
	if err := os.MkdirAll(folder, 0o700); err != nil {
		return err
	}
	return atomicfile.WriteSynced(filepath.Join(folder, aboutName), text)
}

// checkAbout removes the results in a folder whose description is missing or damaged. Clear would pass over them, so
// they must not be reused.
func (d *Disk) checkAbout(path string, e Entry) error {
	isSound := func() (bool, error) {
		a, err := d.abouts.read(path)
		if _, isSystems := errors.AsType[*fs.PathError](err); isSystems && !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
		return err == nil && a.User == e.User && a.Key() == e.Function, nil
	}
	if ok, err := isSound(); ok || err != nil {
		return err
	}
	files := (&folder{path: path}).scan(&d.Swept)
	if ok, err := isSound(); ok || err != nil { // another writer has just made the folder, and these files
		return err
	}
	for _, f := range files {
		if len(f.name) == 2*len(Key{}) && os.Remove(filepath.Join(path, f.name)) == nil {
			d.Damaged.Add(1)
		}
	}
	return fmt.Errorf("the description of %s: %w", path, objects.ErrCorrupt)
}
