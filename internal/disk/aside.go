package disk

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/raygo/raygo/internal/atomicfile"
)

// Damaged ends the name of a file that was set aside.
const Damaged = ".damaged"

// SetAside gives a damaged file a name under which the peer neither reads nor removes it.
func SetAside(path string) error { return os.Rename(path, AsideName(path)) }

// CopyAside sets a copy aside, of a damaged file that is about to be cut.
func CopyAside(path string) error {
	b, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return atomicfile.Write(AsideName(path), b)
}

// AsideName returns the first of PATH.damaged, PATH.2.damaged and so on that is free.
func AsideName(path string) string {
	name := path + Damaged
	for n := 2; ; n++ {
		if _, err := os.Lstat(name); err != nil {
			return name
		}
		name = fmt.Sprintf("%s.%d%s", path, n, Damaged)
	}
}

// findAside lists what was set aside in a data directory. It stays out of the deeper folders of jobs, which may
// be huge and have users' files.
func findAside(dir string) (paths []string) {
	for _, pattern := range []string{"*", "*/*", "directory/*/*"} {
		names, _ := fs.Glob(os.DirFS(dir), pattern+Damaged) // fails only for a bad pattern
		for _, name := range names {
			paths = append(paths, filepath.Join(dir, name))
		}
	}
	return paths
}
