package raygo

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// missingPart returns the topmost file or folder that is missing of the path in a task's error, or "".
func missingPart(err error) (part string) {
	failed, ok := errors.AsType[*fs.PathError](err)
	if !ok || !errors.Is(failed, fs.ErrNotExist) {
		return ""
	}
	for path := filepath.Clean(failed.Path); path != part; path = filepath.Dir(path) {
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		part = path
	}
	return part
}

// adviceOnMissing says how a task gets a path that it has missed, if this process has that. Otherwise it returns "".
func adviceOnMissing(path, host string) string {
	if _, err := os.Stat(path); err != nil {
		return ""
	}
	cure := `send it with the option raygo.WorkingDir(".")`
	if !filepath.IsLocal(path) {
		cure = "keep it on shared storage, or send its folder with the option raygo.WorkingDir and use a relative path"
	}
	return fmt.Sprintf("this program has %s, and the task on host %s has not: %s", path, host, cure)
}
