package atomicfile

import (
	"errors"
	"os"
)

const canSyncFileSystem = false

func syncFileSystem(*os.Root) error { return errors.ErrUnsupported }
