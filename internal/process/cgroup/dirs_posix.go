//go:build !linux || portable

package cgroup

// Dirs returns nothing, since only Linux has control groups.
func Dirs(_, _ string) (v2, v1 []string) { return nil, nil }
