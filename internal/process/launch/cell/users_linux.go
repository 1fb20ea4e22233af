//go:build !portable

package cell

import (
	"fmt"
	"math"
	"os"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// mapUsers gives a new user namespace its users and groups, under the numbers that they have here.
// Root maps all of them, so that it can still use their files and run workers as one of them.
func mapUsers(a *syscall.SysProcAttr) {
	if CanSwitchUser() {
		a.UidMappings, a.GidMappings = ownIDs("uid_map"), ownIDs("gid_map")
		a.GidMappingsEnableSetgroups = true
		return
	}
	uid, gid := os.Getuid(), os.Getgid()
	a.UidMappings = []syscall.SysProcIDMap{{ContainerID: uid, HostID: uid, Size: 1}}
	a.GidMappings = []syscall.SysProcIDMap{{ContainerID: gid, HostID: gid, Size: 1}}
	a.AmbientCaps = []uintptr{unix.CAP_SYS_ADMIN, unix.CAP_SETPCAP}
}

// CanSwitchUser reports whether this process is root, and may change its user and groups.
func CanSwitchUser() bool {
	setgroups, _ := os.ReadFile("/proc/self/setgroups") // a kernel without the file allows the call
	return os.Getuid() == 0 && Can(unix.CAP_SETUID, unix.CAP_SETGID) && !strings.HasPrefix(string(setgroups), "deny")
}

// CanManageUsers reports whether this process may handle the files and processes of other users.
func CanManageUsers() bool { return Can(unix.CAP_CHOWN, unix.CAP_DAC_OVERRIDE, unix.CAP_KILL) }

// HasIDs reports whether this process's user namespace has the users and groups from first to last.
func HasIDs(first, last int) bool {
	has := func(file string) bool {
		for _, r := range ownIDs(file) {
			if r.ContainerID <= first && last-r.ContainerID < r.Size {
				return true
			}
		}
		return false
	}
	return has("uid_map") && has("gid_map")
}

// ownIDs reads the ranges of this process's uid_map or gid_map, and maps each to itself.
func ownIDs(file string) []syscall.SysProcIDMap {
	b, _ := os.ReadFile("/proc/self/" + file) // without it there are no ranges
	var ranges []syscall.SysProcIDMap
	for line := range strings.Lines(string(b)) {
		var first, outside, count int64
		if n, _ := fmt.Sscan(line, &first, &outside, &count); n == 3 && first <= math.MaxInt {
			count = min(count, math.MaxInt) // the first namespace has more than an int of 32 bits counts
			ranges = append(ranges, syscall.SysProcIDMap{ContainerID: int(first), HostID: int(first), Size: int(count)})
		}
	}
	return ranges
}
