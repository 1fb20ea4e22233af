package msg

import (
	"fmt"
	"strings"
)

// Runs reports whether a peer has all that a build of a program needs. Both are lists joined by
// "+". A peer has "linux/amd64+python3.12+python3.13"; a build needs "linux/amd64" (Go),
// "python3.12", or "linux/amd64+python3.12" (both).
func Runs(platform, build string) bool {
	if platform == build {
		return true
	}
	for need := range strings.SplitSeq(build, "+") {
		found := false
		for has := range strings.SplitSeq(platform, "+") {
			found = found || has == need
		}
		if !found {
			return false
		}
	}
	return true
}

// Lacks says why a peer runs none of a program's builds, and what to do.
func Lacks(peer, platform string, builds []string) string {
	for _, b := range builds {
		if _, version, ok := strings.Cut(b, "python"); ok && !Runs(platform, "python"+version) {
			return fmt.Sprintf("the program needs Python %s, and peer %s has %s; install it there and start "+
				"the peer again, with --python PATH if it is not on $PATH", version, peer, platform)
		}
	}
	machine, _, _ := strings.Cut(platform, "+")
	return fmt.Sprintf("there is no build of the program for %s, which peer %s is; "+
		"add one with: raygo run --platform %s", machine, peer, machine)
}
