package disk

import (
	"cmp"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"sync"

	"github.com/raygo/raygo/internal/platform"
)

// Device is the disk under the files that answers depend on: logs and saved objects. A simulation has one
// that fills up, and loses unsynced writes with its power.
type Device interface {
	// Writer returns what appends to an open file.
	Writer(f *os.File) io.Writer
	// Sync makes a file or a directory outlive a loss of power.
	Sync(f *os.File) error
	// Boot names the time from the machine's start to its stop.
	Boot() string
}

// Real is the machine's own Device.
var Real Device = machine{}

type machine struct{}

func (machine) Writer(f *os.File) io.Writer { return f }
func (machine) Sync(f *os.File) error       { return f.Sync() }
func (machine) Boot() string                { return thisBoot() }

// thisBoot is the kernel's name for this boot. Without one, every start of a peer counts as a boot.
var thisBoot = sync.OnceValue(func() string { return cmp.Or(platform.BootID(), rand.Text()) })

// SyncPath syncs a file or a directory that is not open.
func SyncPath(d Device, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(f), f.Close())
}
