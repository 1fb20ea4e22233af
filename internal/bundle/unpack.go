package bundle

import (
	"archive/zip"
	"errors"
	"io"
	"os"
	"path"
	"path/filepath"

	"github.com/raygo/raygo/internal/jobdir"
)

// Unpack unpacks a bundle as the directory name in a job's directory, unless that exists, and returns its path. user
// is to own the files, unless it is negative. The caller keeps two calls for one directory apart. It fails if
// the bundle includes an archive that is not given.
func Unpack(bundle io.ReaderAt, size int64, jobDir, name string, user int, archives ...Included) (string, error) {
	dir := filepath.Join(jobDir, name)
	if _, err := os.Stat(dir); err == nil {
		return dir, nil
	}
	root, err := os.OpenRoot(jobDir)
	if err != nil {
		return "", err
	}
	defer root.Close()
	draft := name + ".partial"
	if err = unpack(bundle, size, archives, root, draft); err == nil {
		err = errors.Join(jobdir.NoteUnpacked(root, draft, name), Give(root, draft, user))
	}
	if err != nil {
		return "", errors.Join(err, root.RemoveAll(draft))
	}
	return dir, root.Rename(draft, name)
}

// UnpackFile is Unpack for the bundle in a file.
func UnpackFile(file, jobDir, name string, user int) (string, error) {
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	return Unpack(f, info.Size(), jobDir, name, user)
}

// unpack writes the files of a bundle into the new directory dir of root.
func unpack(bundle io.ReaderAt, size int64, archives []Included, root *os.Root, dir string) error {
	z, err := zip.NewReader(bundle, size)
	if err != nil {
		return err
	}
	entries := z.File
	for _, in := range archives {
		archive, err := zip.OpenReader(in.File)
		if err != nil {
			return err
		}
		defer archive.Close()
		entries = in.replaceIn(entries, archive.File)
		if len(entries) > MaxFiles+len(archives) {
			return ErrTooLarge
		}
	}
	left := uint64(MaxBytes)
	for i, f := range entries {
		if i == MaxFiles || f.UncompressedSize64 > left { // zip fails on more bytes than were declared
			return ErrTooLarge
		}
		left -= f.UncompressedSize64
	}
	if err := root.Mkdir(dir, 0o700); err != nil {
		return err
	}
	into, err := root.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer into.Close()
	for _, f := range entries {
		if err := extract(f, into); err != nil {
			return err
		}
	}
	return nil
}

// extract writes a directory or a plain file, never a link.
func extract(f *zip.File, into *os.Root) error {
	if err := into.MkdirAll(path.Dir(f.Name), 0o755); err != nil || f.Mode().IsDir() {
		return err
	}
	r, err := f.Open()
	if err != nil {
		return err
	}
	defer r.Close()
	w, err := into.OpenFile(f.Name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644|f.Mode()&0o111)
	if err != nil {
		return err
	}
	_, err = io.Copy(w, r)
	return errors.Join(err, w.Close())
}

// Give hands a directory of root over to a user. The top goes last, so that the user cannot change
// what is below it meanwhile.
func Give(root *os.Root, dir string, user int) error {
	if user < 0 {
		return nil
	}
	st, err := root.Lstat(dir)
	if err != nil {
		return err
	}
	if st.IsDir() { // not by fs.WalkDir, which takes only names that are UTF-8
		f, err := root.Open(dir)
		if err != nil {
			return err
		}
		names, err := f.Readdirnames(0)
		err = errors.Join(err, f.Close())
		for _, name := range names {
			if err == nil {
				err = Give(root, dir+"/"+name, user)
			}
		}
		if err != nil {
			return err
		}
	}
	return root.Lchown(dir, user, user)
}
