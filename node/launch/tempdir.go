package launch

import (
	"errors"
	"io/fs"
	"os"

	"github.com/raygo/raygo/internal/lockdir"
)

var workerDirs = lockdir.Kind{Prefix: "raygo-workers-", Lock: ".lock"}

// ownDir is a launcher's directory. Its lock tells others that it lives; what a
// killed launcher left is removed by the next one.
type ownDir struct {
	path string
	lock *os.File
}

func makeDir(parent string, mode fs.FileMode) (*ownDir, error) {
	path, lock, err := workerDirs.Make(parent)
	if err != nil {
		return nil, err
	}
	d := &ownDir{path, lock}
	if err := os.Chmod(path, mode); err != nil {
		return nil, errors.Join(err, d.remove())
	}
	return d, nil
}

func (d *ownDir) remove() error {
	return errors.Join(os.RemoveAll(d.path), d.lock.Close())
}
