package member

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/fxamacker/cbor/v2"

	"github.com/raygo/raygo/internal/format"
)

// readSecret reads a file that nobody but its owner may read or write.
func readSecret(file string, limit int64) ([]byte, error) { return readUnless(file, limit, 0o077) }

// readUnless reads a regular file that has none of the forbidden permissions.
func readUnless(file string, limit int64, forbidden os.FileMode) ([]byte, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if m := info.Mode(); !m.IsRegular() || m.Perm()&forbidden != 0 {
		return nil, fmt.Errorf("%s has mode %v, others may read or change it: make it your own with chmod 600 %s",
			file, m, file)
	}
	b, err := io.ReadAll(io.LimitReader(f, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(b)) > limit {
		return nil, fmt.Errorf("%s is larger than %d bytes", file, limit)
	}
	return b, nil
}

// readVersioned is readSecret for a file that may begin with its version. It returns the rest.
func readVersioned(file, kind string, newest int, limit int64) ([]byte, error) {
	b, err := readSecret(file, limit)
	if err != nil {
		return nil, err
	}
	return format.Body(file, b, kind, newest)
}

// damaged returns the error for a file that cannot be decoded.
func damaged(what, file, remedy string, err error) error {
	if _, ok := errors.AsType[*cbor.UnknownFieldError](err); ok {
		return fmt.Errorf("read %s: %s was %w, or is damaged; it is left as it is: "+
			"run the newer release, or move the file away and %s", what, file, format.ErrNewer, remedy)
	}
	return fmt.Errorf("read %s: %s is damaged (%w); move it away and %s", what, file, err, remedy)
}

// createSecret atomically creates a file with mode 0600. It returns fs.ErrExist if the file exists.
func createSecret(file string, b []byte) error {
	tmp, err := writeTemp(file, b)
	if err != nil {
		return err
	}
	defer os.Remove(tmp)
	if err := os.Link(tmp, file); err != nil {
		return err
	}
	return syncDir(filepath.Dir(file))
}

// replaceSecret creates or replaces a file with mode 0600. A crash leaves the old file or the new
// one.
func replaceSecret(file string, b []byte) error {
	tmp, err := writeTemp(file, b)
	if err != nil {
		return err
	}
	if err := os.Rename(tmp, file); err != nil {
		return errors.Join(err, os.Remove(tmp))
	}
	return syncDir(filepath.Dir(file))
}

// writeTemp writes and syncs a temporary file next to file.
func writeTemp(file string, b []byte) (name string, err error) {
	f, err := os.CreateTemp(filepath.Dir(file), "."+filepath.Base(file)+"-*") // mode 0600
	if err != nil {
		return "", err
	}
	_, err = f.Write(b)
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return "", errors.Join(err, os.Remove(f.Name()))
	}
	return f.Name(), nil
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
