package atomicfile

import (
	"os"

	"golang.org/x/sys/unix"
)

const canSyncFileSystem = true

// syncFileSystem syncs everything on the file system that has root.
func syncFileSystem(root *os.Root) error {
	dir, err := root.Open(".")
	if err != nil {
		return err
	}
	defer dir.Close()
	return unlessUnsupported(os.NewSyscallError("sync the file system of "+root.Name(), unix.Syncfs(int(dir.Fd()))))
}
