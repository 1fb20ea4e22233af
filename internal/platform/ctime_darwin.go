package platform

import (
	"syscall"
	"time"
)

// ChangeTime is when a file's content or attributes last changed. No program can set it back.
func ChangeTime(stat *syscall.Stat_t) time.Time { return time.Unix(stat.Ctimespec.Unix()) }
