package raygo

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/raygo/raygo/internal/bundle"
	"github.com/raygo/raygo/internal/ipc"
)

// WorkingDir sends a directory to the peers, and has tasks and actors run in a copy of it. They can then open its files
// by relative paths on any machine. The driver stays where it is, unless it was submitted.
//
//	raygo.Main(run, raygo.WorkingDir(".", "*.log"))
//
// The directory is read when the job begins, and may have 1 GiB. It is uploaded again only when it has changed, and not
// with each build. Left out are Go's sources, and what excludes or a .gitignore or .rayignore in it name. The patterns
// are those of Git, so "!*.go" sends the sources too.
//
// Each peer has its own copy. What tasks write there is kept for "raygo fetch". The option has no effect on a job that
// the program attaches to, or in a simulated cluster.
func WorkingDir(dir string, excludes ...string) InitOption {
	return func(c *config) (err error) {
		c.excludes = append([]string{bundle.GoSources}, excludes...)
		c.workingDir, err = filepath.Abs(dir)
		return err
	}
}

// packWorkingDir packs c.workingDir, and describes that in c.packedDir. The caller calls remove once the peer has
// answered the Hello.
func (c *config) packWorkingDir() (remove func(), err error) {
	if c.pythonDir != "" {
		return nil, errors.New("a job cannot have both WorkingDir and PythonDir: keep one")
	}
	listing, err := bundle.List(c.workingDir, c.excludes...)
	if errors.Is(err, bundle.ErrTooLarge) {
		err = fmt.Errorf("%w: name some in .rayignore to leave them out", err)
	}
	if err != nil {
		return nil, err
	}
	file, err := os.CreateTemp("", "raygo-bundle-")
	if err != nil {
		return nil, err
	}
	remove = func() { _ = errors.Join(file.Close(), os.Remove(file.Name())) }
	if err := listing.Pack(file); err != nil {
		remove()
		return nil, err
	}
	c.packedDir = &ipc.WorkingDir{FD: int(file.Fd()), Path: file.Name(), LeftBehind: listing.Left}
	return remove, nil
}

// isInWorkingDir reports whether this process belongs to a job whose working directory its peer has unpacked.
func isInWorkingDir() bool {
	jobDir := os.Getenv(ipc.JobDirVariable)
	return jobDir != "" && strings.HasPrefix(os.Getenv(ipc.WorkingDirVariable), jobDir+"/")
}
