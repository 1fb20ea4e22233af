package memoizer

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/lockdir"
)

// List sums up a user's results of the named functions, or of all if names is empty.
func (d *Disk) List(user string, names []string) ([]ipc.CacheRow, error) {
	return d.each(user, names, func(file) error { return nil })
}

// Clear removes what List would show, and returns that.
func (d *Disk) Clear(user string, names []string) ([]ipc.CacheRow, error) {
	return d.each(user, names, func(f file) error {
		err := os.Remove(filepath.Join(f.folder.path, f.name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("remove a cached result: %w", err)
		}
		f.folder.files--
		if f.folder.files == 0 {
			_ = os.RemoveAll(f.folder.path) // without results it does no harm
		}
		return nil
	})
}

// each is List, and calls visit with each file of those functions. It stops at the first error.
func (d *Disk) each(user string, names []string, visit func(file) error) (rows []ipc.CacheRow, err error) {
	folders, err := d.folders()
	if err != nil {
		return nil, fmt.Errorf("list cached results: %w", err)
	}
	for _, folder := range folders {
		a, err := d.abouts.read(folder.path) // without one, the folder's results are not reused either
		if err != nil || a.User != user || len(names) > 0 && !slices.ContainsFunc(names, a.isCalled) {
			continue
		}
		row := ipc.CacheRow{
			Function: a.Name, Version: a.Version, Source: a.Source, Host: lockdir.Host(), Dir: d.cfg.Path,
		}
		for _, f := range folder.scan(&d.Swept) {
			if err := visit(f); err != nil {
				return rows, err
			}
			if !strings.HasSuffix(f.name, draftSuffix) {
				row.Results++
			}
			row.Bytes += f.size
			if used := time.Unix(0, f.used); used.After(row.LastUsed) {
				row.LastUsed = used
			}
		}
		if row.Results > 0 {
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// isCalled reports whether the function has a name, with or without what precedes a dot.
func (f Function) isCalled(name string) bool {
	return f.Name == name || strings.HasSuffix(f.Name, "."+name)
}
