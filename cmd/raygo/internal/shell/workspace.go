package shell

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	raygo "github.com/raygo/raygo/sdk"
)

// workspace is a command's copy of the user's files, on the peer that runs it.
type workspace struct {
	// root is a temporary directory. The user's file /a/b is at root/a/b.
	root string
	// before has everything that was there when the command began, by the user's paths.
	before map[string]fs.FileInfo
}

// furnish writes the files of a call below the root, and records their state in before.
func (w *workspace) furnish(ctx context.Context, c *Call) error {
	if err := os.MkdirAll(w.root+c.Dir, 0o777); err != nil {
		return err
	}
	for i := range c.Files {
		if err := w.write(ctx, &c.Files[i]); err != nil {
			return err
		}
	}
	w.before = map[string]fs.FileInfo{}
	return w.walk(func(path string, info fs.FileInfo) error {
		w.before[path] = info
		return nil
	})
}

func (w *workspace) write(ctx context.Context, f *File) error {
	path := w.root + f.Path
	if f.Mode.IsDir() {
		return os.MkdirAll(path, f.Mode.Perm()|0o700)
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
		return err
	}
	if f.Mode&fs.ModeSymlink != 0 {
		return os.Symlink(f.Target, path)
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = file.Write(f.Data)
	for _, chunk := range f.Chunks {
		var data []byte
		if err == nil {
			data, err = fetch(ctx, chunk)
		}
		if err == nil {
			_, err = file.Write(data)
		}
		raygo.Release(chunk) // so that a file may be larger than the object store
	}
	return errors.Join(err, file.Chmod(f.Mode.Perm()), file.Close(), os.Chtimes(path, time.Time{}, f.Modified))
}

// fetch gets a chunk by polling. A Get that waits would lend the CPU to another command, and this one
// would queue behind that although other peers are idle.
func fetch(ctx context.Context, chunk raygo.Ref[[]byte]) ([]byte, error) {
	poll, cancel := context.WithTimeout(ctx, 0)
	defer cancel()
	for {
		data, err := raygo.Get(poll, chunk) // each poll waits a moment
		if !errors.Is(err, raygo.ErrGetTimeout) || ctx.Err() != nil {
			return data, err
		}
	}
}

// walk visits everything under the root, parents first.
func (w *workspace) walk(visit func(path string, info fs.FileInfo) error) error {
	return filepath.WalkDir(w.root, func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || path == w.root:
			return err
		case d.IsDir() && d.Name() == "__pycache__": // each command would bring back another
			return fs.SkipDir
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		return visit(strings.TrimPrefix(path, w.root), info)
	})
}

// changes visits what the command has made or changed, and then what it has removed. It uses up
// before, so it can be called only once.
func (w *workspace) changes(visit func(*Entry) error) error {
	err := w.walk(func(path string, info fs.FileInfo) error {
		old := w.before[path]
		delete(w.before, path)
		if old != nil && (old.IsDir() && info.IsDir() || unchanged(old, info)) {
			return nil
		}
		e := &Entry{Path: path, Mode: info.Mode(), Modified: info.ModTime()}
		if info.Mode()&fs.ModeSymlink != 0 {
			target, err := os.Readlink(w.root + path)
			if err != nil {
				return err
			}
			e.Target = strings.TrimPrefix(target, w.root)
		}
		return visit(e)
	})
	for _, path := range slices.Backward(slices.Sorted(maps.Keys(w.before))) { // directories after their content
		if err == nil {
			err = visit(&Entry{Path: path, Removed: true})
		}
	}
	return err
}

// unchanged reports whether two results of Stat describe the same version of a file.
func unchanged(a, b fs.FileInfo) bool {
	return os.SameFile(a, b) && a.Size() == b.Size() && a.Mode() == b.Mode() && a.ModTime().Equal(b.ModTime())
}

// removeTree removes a directory, also if a command has made parts of it read-only.
func removeTree(dir string) {
	if os.RemoveAll(dir) == nil {
		return
	}
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			_ = os.Chmod(path, 0o700)
		}
		return nil
	})
	_ = os.RemoveAll(dir) // the peer removes the rest with the job
}
