package history

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/raygo/raygo/internal/atomicfile"
	"github.com/raygo/raygo/internal/format"
)

// ArchiveVersion is the version of an archive's format: of its segments and all other files.
const ArchiveVersion = 1

const (
	formatName  = "history"
	versionFile = "format" // has one line; an archive without it is of version 1
)

// checkVersion refuses the archive of a later release.
func checkVersion(dir string) error {
	path := filepath.Join(dir, versionFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		_, err = format.Body(path, b, formatName, ArchiveVersion)
	}
	return err
}

// Mark writes the archive's version into its directory, unless it is there.
func (a *Files) Mark() error {
	path := filepath.Join(a.dir, versionFile)
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return atomicfile.Write(path, format.Header(formatName, ArchiveVersion))
}
