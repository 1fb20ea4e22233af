// Package inputs records the state of the input files that a cached call has declared, and detects later changes to
// them.
package inputs

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/raygo/raygo/internal/platform"
)

const (
	// maxRead is the size up to which an input counts by its content. A larger one counts by its files' sizes and
	// times.
	maxRead = 16 << 20
	// maxFiles bounds the files and folders of one input.
	maxFiles = 100_000
	// settled is the time after a file's last change from which another change surely gives it another time.
	settled = 2 * time.Second
	// maxContents bounds contents. At the bound it is emptied.
	maxContents = 10_000
	// maxUsed bounds used. Further inputs are not remembered.
	maxUsed = 100_000
)

// stamp changes with the files of one input.
type stamp [12]byte

// contents has the stamps of contents by those of sizes and times, so that unchanged files are read only once.
var contents = struct {
	sync.Mutex
	of map[stamp]stamp
}{of: map[stamp]stamp{}}

// used has the stamp that each input had when this process first ran a call with it.
var used = struct {
	sync.Mutex
	first map[string]stamp
}{first: map[string]stamp{}}

// Validate returns an error unless the names are local paths or globs, with at most maxBytes in all.
func Validate(names []string, maxBytes int) error {
	size := 0
	for _, name := range names {
		size += len(name) + 1
		if name == "" || strings.ContainsRune(name, 0) {
			return fmt.Errorf("%q is not a path", name)
		}
		if strings.Contains(name, "://") {
			return fmt.Errorf("%s is not a local path: change the version when a URL's content changes", name)
		}
	}
	if size > maxBytes {
		return fmt.Errorf("the paths have over %d bytes: name their folder, or a glob", maxBytes)
	}
	return nil
}

// Look returns the stamps of some inputs, one after the other. They are the conditions of an ipc.MemoNote.
func Look(names []string) (stamps []byte, err error) {
	for _, name := range names {
		s, err := stampOf(name)
		if err != nil {
			return nil, fmt.Errorf("its input %s cannot be compared: %w", name, err)
		}
		stamps = append(stamps, s[:]...)
	}
	return stamps, nil
}

// Changed names an input that differs between two results of Look, or returns "".
func Changed(names []string, before, after []byte) string {
	if len(before) != len(after) {
		return "the list of its inputs"
	}
	const size = len(stamp{})
	for i, name := range names {
		if !bytes.Equal(before[i*size:][:size], after[i*size:][:size]) {
			return name
		}
	}
	return ""
}

// NoteUse notes that a call runs with these results of Look. It names an input that an earlier call has had with other
// content, which the process may have kept, or returns "".
func NoteUse(names []string, stamps []byte) (outdated string) {
	used.Lock()
	defer used.Unlock()
	for i, name := range names {
		now := stamp(stamps[i*len(stamp{}):])
		first, isKnown := used.first[name]
		if !isKnown && len(used.first) < maxUsed {
			used.first[name] = now
		} else if isKnown && first != now {
			outdated = name
		}
	}
	return outdated
}

func stampOf(name string) (stamp, error) {
	began := time.Now()
	var l listing
	for _, path := range matches(name) {
		if err := l.add(path); err != nil {
			return stamp{}, err
		}
	}
	times := sum(l.times)
	if l.size > maxRead {
		return times, nil
	}
	contents.Lock()
	content, isKnown := contents.of[times]
	contents.Unlock()
	if isKnown {
		return content, nil
	}
	content, err := l.content()
	if err == nil && began.Sub(l.changed) > settled {
		contents.Lock()
		defer contents.Unlock()
		if len(contents.of) >= maxContents {
			clear(contents.of)
		}
		contents.of[times] = content
	}
	return content, err
}

// matches returns the paths that a name stands for. filepath.Glob has no "**", so all below its folder counts.
func matches(name string) []string {
	if _, err := os.Lstat(name); err == nil {
		return []string{name}
	}
	if head, _, isRecursive := strings.Cut(name, "**"); isRecursive {
		name = filepath.Dir(head)
	}
	paths, _ := filepath.Glob(name) // A malformed pattern is the name of a missing file.
	return paths
}

// listing has the files of one input, in a fixed order.
type listing struct {
	entries []entry
	// times describes them without their content.
	times   []byte
	size    int64
	changed time.Time // the latest change of a file
	// folders has the devices and inodes of those that were entered, since links may form a cycle.
	folders map[[2]uint64]bool
}

type entry struct {
	path string
	info fs.FileInfo
}

// add adds a file, or a folder with all that is below it.
func (l *listing) add(path string) error {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case len(l.entries) == maxFiles:
		return fmt.Errorf("it has over %d files", maxFiles)
	}
	l.entries = append(l.entries, entry{path, info})
	l.times = append(append(l.times, path...), 0)
	stat := info.Sys().(*syscall.Stat_t)
	if info.IsDir() {
		return l.addFolder(path, [2]uint64{uint64(stat.Dev), stat.Ino}) //nolint:unconvert // Dev is an int32 on macOS
	}
	changed := platform.ChangeTime(stat)
	l.times = fmt.Appendln(l.times, stat.Ino, info.Size(), info.ModTime().UnixNano(), changed.UnixNano())
	l.size += info.Size()
	if changed.After(l.changed) {
		l.changed = changed
	}
	return nil
}

func (l *listing) addFolder(path string, id [2]uint64) error {
	if l.folders[id] {
		return nil
	}
	if l.folders == nil {
		l.folders = map[[2]uint64]bool{}
	}
	l.folders[id] = true
	children, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	for _, child := range children {
		if err := l.add(path + "/" + child.Name()); err != nil {
			return err
		}
	}
	return nil
}

func (l *listing) content() (stamp, error) {
	digest, buffer := sha256.New(), make([]byte, min(l.size+1, 64<<10))
	for _, e := range l.entries {
		if !e.info.Mode().IsRegular() {
			fmt.Fprintf(digest, "%q\n", e.path)
			continue
		}
		fmt.Fprintf(digest, "%q %d\n", e.path, e.info.Size())
		file, err := os.Open(e.path)
		if err != nil {
			return stamp{}, err
		}
		_, err = io.CopyBuffer(digest, io.LimitReader(file, e.info.Size()), buffer)
		if err := errors.Join(err, file.Close()); err != nil {
			return stamp{}, err
		}
	}
	return stamp(digest.Sum(nil)), nil
}

func sum(b []byte) stamp {
	digest := sha256.Sum256(b)
	return stamp(digest[:])
}
