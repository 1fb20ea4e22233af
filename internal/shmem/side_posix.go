//go:build !linux || portable

package shmem

import (
	"errors"
	"os"
)

// populate is not offered. The file is on a disk here, so a write through a mapping could end in SIGBUS.
func populate([]byte) error { return errors.ErrUnsupported }

func collapse([]byte) error { return errors.ErrUnsupported }

// HasPages reports false, because only a huge page can survive the punching of a hole.
func HasPages(*os.File, uint64, uint64) bool { return false }
