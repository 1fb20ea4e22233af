//go:build !portable

package cgroup

import (
	"path"
	"slices"
	"strings"
)

// Dirs returns the directories of this process's control group and all its parents, its own first, for version 2 and
// for a controller of version 1. The paths are relative to root, the root of the file system. A list is empty if that
// hierarchy is not mounted.
func Dirs(root, controller string) (v2, v1 []string) {
	own := map[string]string{}
	for line := range strings.Lines(read(root, "proc/self/cgroup")) {
		f := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(f) == 3 {
			for c := range strings.SplitSeq(f[1], ",") {
				own[c] = f[2]
			}
		}
	}
	for line := range strings.Lines(read(root, "proc/self/mountinfo")) {
		left, right, ok := strings.Cut(strings.TrimSpace(line), " - ")
		f, g := strings.Fields(left), strings.Fields(right)
		if !ok || len(f) < 5 || len(g) < 3 {
			continue
		}
		base, mount := f[3], f[4]
		switch {
		case g[0] == "cgroup2":
			v2 = ancestors(mount, base, own[""])
		case g[0] == "cgroup" && slices.Contains(strings.Split(g[2], ","), controller):
			v1 = ancestors(mount, base, own[controller])
		}
	}
	return v2, v1
}

// ancestors lists the directories from the group up to the mount point. base is
// the group that the mount shows as its root (a container's own).
func ancestors(mount, base, group string) []string {
	if base != "/" {
		group = strings.TrimPrefix(group, base)
	}
	group = path.Clean("/" + group)
	var out []string
	for {
		out = append(out, path.Join(mount, group))
		if group == "/" {
			return out
		}
		group = path.Dir(group)
	}
}
