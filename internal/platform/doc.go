// Package platform hides the differences between operating systems. Python's _platform does the same.
//
// There are two implementations, called sides. The Linux side has all features. The POSIX side is for macOS, and
// supports the commands, peers that run their own user's jobs, and clients of a cluster. The build tag portable
// selects it on Linux, where .ci/run portable tests it.
//
//	side_linux.go      //go:build !portable
//	side_posix.go      //go:build !linux || portable
//	kernel_linux.go    what POSIX has no call for, such as a list of processes; for both sides
//	kernel_darwin.go   the same for macOS
//
// A package with a Linux-only feature, such as isolation, keeps it in files named like the first two. No other file
// may name /proc.
//
// Every worker links this package. Code that needs a third-party library is in
// [github.com/raygo/raygo/internal/platform/meter].
package platform
