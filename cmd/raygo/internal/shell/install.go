package shell

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

// installer applies to the user's files the changes that commands have made to their copies.
type installer struct {
	dir string // the user's working directory
	// overwrite allows it to replace and remove the user's files.
	overwrite bool
	// written has, by path, the number of the command of this run that last wrote each file.
	written map[string]int
	// links has the paths of the symbolic links that commands of this run have made. Nothing is
	// written through them.
	links map[string]bool
}

// returned is a file, directory or link that a command has made, changed or removed.
type returned struct {
	Entry
	// content locates the file's bytes in Result.received.
	content []extent
}

// install applies the changes of one command. It records the paths that it wrote in r.Files,
// remarks in r.Notes, and errors in r.Fault.
func (in *installer) install(r *Result) {
	var problems []string
	for i := range r.files {
		f := &r.files[i]
		var err error
		switch {
		case !in.allows(r.shipment, f.Path):
			err = errors.New("the command's files come back only in the working directory and in those that " +
				"it names")
		case f.Removed:
			err = in.remove(r, f.Path, r.OK() && len(problems) == 0)
		case f.Mode.IsDir():
			err = os.MkdirAll(f.Path, f.Mode.Perm()|0o700)
		case f.Mode.IsRegular() && r.shipment.appends[f.Path]:
			err = in.appendTo(r, f)
		case f.Mode.IsRegular(), f.Mode&fs.ModeSymlink != 0:
			err = in.write(r, f)
		default:
			r.Notes = append(r.Notes, in.name(f.Path)+" is a pipe, socket or device, and was not copied back")
		}
		if err != nil {
			problems = append(problems, fmt.Sprintf("%s: %v", in.name(f.Path), err))
		}
	}
	if len(problems) > 0 {
		r.Fault = errors.Join(r.Fault, errors.New(strings.Join(problems, "\n")))
	}
}

// name returns a path as messages show it: relative, if it is in the working directory.
func (in *installer) name(path string) string { return relative(in.dir, path) }

// allows reports whether a command may change a path: a file that it was sent, or one within its shipment's scope. That
// keeps a peer from writing wherever it likes, be it directly or through a link of its making.
func (in *installer) allows(sh *shipment, path string) bool {
	if path != filepath.Clean(path) || !filepath.IsAbs(path) {
		return false
	}
	for dir := filepath.Dir(path); dir != "/"; dir = filepath.Dir(dir) {
		if in.links[dir] {
			return false
		}
	}
	return sh.sent[path] != nil || slices.ContainsFunc(sh.scope, func(dir string) bool { return within(path, dir) })
}

// remove removes a path whose copy the command has removed, but only with overwrite and if the
// command succeeded. A directory must be empty, and a file must be unchanged since it was sent.
// Otherwise the path stays, and r gets a note.
func (in *installer) remove(r *Result, path string, succeeded bool) error {
	info, err := os.Stat(path)
	sent := r.shipment.sent[path]
	switch {
	case err != nil:
	case !in.overwrite:
		r.Notes = append(r.Notes, in.name(path)+" stays, although the command removed its copy; --overwrite removes it")
	default:
		if succeeded && info.IsDir() {
			if err := syscall.Rmdir(path); err == nil { // It fails unless the directory is empty.
				return nil
			}
		}
		if succeeded && sent != nil && unchanged(sent, info) {
			return os.Remove(path)
		}
		r.Notes = append(r.Notes, in.name(path)+" stays, although the command removed its copy")
	}
	return nil
}

// appendTo appends to the user's file what the command has written to it with >>.
func (in *installer) appendTo(r *Result, f *returned) error {
	if in.links[f.Path] {
		return errors.New("it is a link that another command made")
	}
	file, err := os.OpenFile(f.Path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, f.Mode.Perm())
	if err != nil {
		return err
	}
	r.Files = append(r.Files, in.name(f.Path))
	return errors.Join(r.received.copyTo(file, f.content), file.Close())
}

// write creates a file or a link that a command has returned. If a different one is at its path and
// overwrite is not set, the new one gets the suffix .raygo-N, and write returns an error that says
// so.
func (in *installer) write(r *Result, f *returned) error {
	path, earlier := f.Path, in.written[f.Path]
	var conflict error
	_, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		return err
	case !in.overwrite && matches(&r.received, f):
		r.Files = append(r.Files, in.name(path))
		return nil
	case !in.overwrite:
		path = fmt.Sprintf("%s.raygo-%d", path, r.Seq)
		for n := 2; exists(path); n++ {
			path = fmt.Sprintf("%s.raygo-%d.%d", f.Path, r.Seq, n)
		}
		why := "it exists"
		if earlier != 0 {
			why = fmt.Sprintf("command %d wrote it too", earlier)
		}
		conflict = fmt.Errorf("%s, so the new version is in %s; --overwrite replaces files", why, in.name(path))
	case earlier != 0 && !matches(&r.received, f):
		r.Notes = append(r.Notes, fmt.Sprintf("%s replaces the one that command %d wrote", in.name(path), earlier))
	}
	place := path
	if real, err := filepath.EvalSymlinks(path); err == nil && f.Mode.IsRegular() && !in.links[path] {
		place = real // a shell's > writes through the user's link too
	}
	if err := create(place, &r.received, f); err != nil {
		return err
	}
	in.written[path] = r.Seq
	if f.Mode&fs.ModeSymlink != 0 {
		in.links[path] = true
	}
	r.Files = append(r.Files, in.name(path))
	return conflict
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// create makes a file or link appear at path, whole or not at all.
func create(path string, from *spool, f *returned) error {
	draft := filepath.Join(filepath.Dir(path), ".raygo-"+rand.Text())
	defer os.Remove(draft)
	if f.Mode&fs.ModeSymlink != 0 {
		if err := os.Symlink(f.Target, draft); err != nil {
			return err
		}
		return os.Rename(draft, path)
	}
	file, err := os.OpenFile(draft, os.O_WRONLY|os.O_CREATE|os.O_EXCL, f.Mode.Perm())
	if err != nil {
		return err
	}
	_ = file.Chmod(f.Mode.Perm()) // undoes the umask; some file systems have no modes
	if err := errors.Join(from.copyTo(file, f.content), file.Close()); err != nil {
		return err
	}
	_ = os.Chtimes(draft, time.Time{}, f.Modified)
	return os.Rename(draft, path)
}

// matches reports whether the user already has exactly this file or link.
func matches(from *spool, f *returned) bool {
	if f.Mode&fs.ModeSymlink != 0 {
		target, err := os.Readlink(f.Path)
		return err == nil && target == f.Target
	}
	info, err := os.Stat(f.Path)
	if err != nil || !info.Mode().IsRegular() || info.Mode().Perm() != f.Mode.Perm() {
		return false
	}
	file, err := os.Open(f.Path)
	if err != nil {
		return false
	}
	defer file.Close()
	ours, theirs := sha256.New(), sha256.New()
	_, err = io.Copy(ours, file)
	return err == nil && from.copyTo(theirs, f.content) == nil && bytes.Equal(ours.Sum(nil), theirs.Sum(nil))
}
