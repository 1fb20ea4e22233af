package python

import (
	"archive/zip"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
)

// Bounds on what a bundle unpacks to.
const (
	maxFiles = 100_000
	maxBytes = 1 << 30
)

// unpack writes the files of a bundle into the new directory dir of root.
func unpack(bundle io.ReaderAt, size int64, root *os.Root, dir string) error {
	z, err := zip.NewReader(bundle, size)
	if err != nil {
		return err
	}
	left := uint64(maxBytes)
	for i, f := range z.File {
		if i == maxFiles || f.UncompressedSize64 > left { // zip fails on more bytes than were declared
			return fmt.Errorf("it has more than %d files or %d MiB", maxFiles, maxBytes>>20)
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
	for _, f := range z.File {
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

// give hands a directory of root over to a user. The top goes last, so that the user cannot change
// what is below it meanwhile.
func give(root *os.Root, dir string, user int) error {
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
				err = give(root, dir+"/"+name, user)
			}
		}
		if err != nil {
			return err
		}
	}
	return root.Lchown(dir, user, user)
}
