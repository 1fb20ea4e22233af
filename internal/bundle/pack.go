// Package bundle packs a directory into the zip file in which it reaches peers, and unpacks such files there.
//
// Python's _env/_bundle.py packs by the same rules, and test_code_transfer.py compares the two.
package bundle

import (
	"archive/zip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/raygo/raygo/internal/ipc"
)

// Bounds on what a bundle unpacks to.
const (
	MaxFiles = 100_000
	MaxBytes = 1 << 30
)

// Work is the directory of a bundle in which tasks run.
const Work = "work"

// ErrTooLarge says that a directory or a bundle is beyond those bounds.
var ErrTooLarge = fmt.Errorf("it has more than %d files or %d MiB", MaxFiles, MaxBytes>>20)

// Bounds on the record of what stays behind.
const (
	maxLeftOfRule = 50
	maxLeftBytes  = 16 << 10
)

// Listing says what travels of a directory. Its paths are relative to that.
type Listing struct {
	Dir   string
	Dirs  []string
	Files []File
	// Bytes is the size of the Files together.
	Bytes int64
	// Left has some of what stays behind, to explain errors about missing files.
	Left []ipc.LeftBehind

	leftBytes int
	excluded  patterns
	// git is nil unless ListUnnamed has made the listing.
	git gitView
}

// File is a regular file, or a link to one.
type File struct {
	Name       string
	Executable bool
}

// List walks a directory, and follows links. It leaves out what excludes, or a .gitignore or .rayignore in the
// directory or below, name.
func List(dir string, excludes ...string) (*Listing, error) {
	return list(dir, excludes, nil)
}

func list(dir string, excludes []string, git gitView) (*Listing, error) {
	l := &Listing{Dir: dir, git: git}
	l.excluded = l.excluded.with("", never, "raygo's own list").with("", excludes, "the list of excludes")
	top, err := os.Stat(dir)
	if err != nil {
		return nil, err
	}
	return l, l.walk("", nil, []fs.FileInfo{top})
}

// walk adds what is below a directory. above has that directory and its parents.
func (l *Listing) walk(dir string, ignored patterns, above []fs.FileInfo) error {
	entries, err := os.ReadDir(filepath.Join(l.Dir, dir))
	if err != nil {
		return err
	}
	if ignored, err = ignored.withFilesOf(l.Dir, dir); err != nil {
		return err
	}
	for _, entry := range entries {
		name := path.Join(dir, entry.Name())
		info, unreadable := os.Stat(filepath.Join(l.Dir, name))
		isDir := unreadable == nil && info.IsDir()
		switch rule := l.ruleFor(name, isDir, ignored); {
		case rule != "":
			l.leave(name, rule)
		case errors.Is(unreadable, fs.ErrPermission):
			return unreadable
		case unreadable != nil:
			l.leave(name, "it is a link that leads nowhere")
		case slices.ContainsFunc(above, func(parent fs.FileInfo) bool { return os.SameFile(parent, info) }):
			l.leave(name, "it is a link that leads back to a folder above it")
		case isDir:
			l.Dirs = append(l.Dirs, name)
			if err := l.walk(name, ignored, append(above, info)); err != nil {
				return err
			}
		case info.Mode().IsRegular():
			l.Files = append(l.Files, File{Name: name, Executable: info.Mode()&0o100 != 0})
			l.Bytes += info.Size()
		}
		if l.Bytes > MaxBytes || len(l.Files)+len(l.Dirs) >= MaxFiles {
			return ErrTooLarge
		}
	}
	return nil
}

// ruleFor says why a path stays behind, or returns "".
func (l *Listing) ruleFor(name string, isDir bool, ignored patterns) string {
	if rule := l.excluded.match(name, isDir).rule; rule != "" {
		return rule
	}
	p := ignored.match(name, isDir)
	if l.git != nil && !p.ofRayignore {
		p.rule = l.git.rule(name, isDir, p.rule)
	}
	if p.rule != "" {
		return p.rule + ": to send it, add a line with ! and its path to .rayignore"
	}
	return ""
}

func (l *Listing) leave(name, rule string) {
	i := slices.IndexFunc(l.Left, func(left ipc.LeftBehind) bool { return left.Rule == rule })
	switch {
	case l.leftBytes > maxLeftBytes:
	case i < 0:
		l.Left = append(l.Left, ipc.LeftBehind{Rule: rule, Paths: []string{name}})
		l.leftBytes += len(rule) + len(name)
	case len(l.Left[i].Paths) < maxLeftOfRule:
		l.Left[i].Paths = append(l.Left[i].Paths, name)
		l.leftBytes += len(name)
	}
}

// Pack writes an archive that has the directory as Work. Equal files make equal bytes, so a peer that has the archive
// does not fetch it again. It is not compressed, since its upload is.
func (l *Listing) Pack(to io.Writer) error {
	archive := zip.NewWriter(to)
	for _, dir := range append([]string{""}, l.Dirs...) {
		if _, err := archive.Create(path.Join(Work, dir) + "/"); err != nil {
			return err
		}
	}
	for _, f := range l.Files {
		if err := l.packFile(archive, f); err != nil {
			return err
		}
	}
	return errors.Join(archive.SetComment(ipc.ArchiveMark), archive.Close())
}

func (l *Listing) packFile(archive *zip.Writer, f File) error {
	source, err := os.Open(filepath.Join(l.Dir, f.Name))
	if err != nil {
		return err
	}
	defer source.Close()
	header := &zip.FileHeader{Name: path.Join(Work, f.Name)}
	header.SetMode(0o644)
	if f.Executable {
		header.SetMode(0o755)
	}
	target, err := archive.CreateHeader(header)
	if err != nil {
		return err
	}
	_, err = io.Copy(target, source)
	return err
}
