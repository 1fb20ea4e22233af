package launch

import (
	"fmt"
	"regexp"
	"strings"

	"github.com/raygo/raygo/internal/process/launch/cell"
)

// What errors about files say, in Go and in C's strerror.
var (
	deniedError  = regexp.MustCompile(`(?i)permission denied|operation not permitted|read-only file system`)
	missingError = regexp.MustCompile(`(?i)no such file|not found|does not exist`)
)

// Denial says how isolation may have caused an error of the worker, and what to do about it. It goes
// by the error's text, and returns "" if that points to no such cause. It never looks at the files,
// or its answer would tell a task which ones exist.
func (p *Process) Denial(text string) string {
	box := p.sandbox
	if box.tier != TierProcessGroup && p.l.report.Namespaces && strings.Contains(text, "cross-device link") {
		return "the isolation of the task's peer makes $TMPDIR, /tmp and the home separate mounts: copy the file, " +
			"make it in the directory where it is to stay, or start that raygo-peer with --isolation process-group"
	}
	denied, missing := deniedError.MatchString(text), missingError.MatchString(text)
	if box.tier == TierProcessGroup || !denied && !missing {
		return ""
	}
	for _, dir := range append(box.dirs(), box.show...) {
		text = strings.ReplaceAll(text, dir+"/", "./") // they lie in hidden ones
	}
	remedy := "use another path, or start that raygo-peer with --isolation process-group"
	for _, path := range box.hide {
		if mentions(text, path) {
			return fmt.Sprintf("the isolation of the task's peer hides %s from tasks: %s", path, remedy)
		}
	}
	switch {
	case missing && p.l.report.Namespaces && !box.plan.SharesIPC && mentions(text, "/dev/shm"):
		return "the isolation of the task's peer gives this job an empty /dev/shm of its own: " + remedy
	case box.user != cell.Same && (denied || p.moved):
		return fmt.Sprintf("the isolation of the task's peer runs this job as user %d, who can use only $TMPDIR and "+
			"files that are open to all: open the files with chmod, or start that raygo-peer with --isolation "+
			"namespaces. Without --isolation user, jobs from the machines of the peer's user run as that user: "+
			"join your own machines with a token made with --mine", box.user)
	case denied && box.landlock:
		return "the isolation of the task's peer (Landlock) denies new files in the directories above its keys, " +
			"such as the home and /tmp: use $TMPDIR or a directory that exists already, or start that raygo-peer " +
			"with --isolation process-group"
	case missing && p.moved:
		return "the isolation of the task's peer hides the program's directory, so the task runs in an empty one: " +
			"start the program in another directory, or that raygo-peer with --isolation process-group"
	}
	return ""
}

// mentions reports whether a text names a path, or something below it.
func mentions(text, path string) bool {
	for {
		_, after, found := strings.Cut(text, path)
		if !found {
			return false
		}
		if after == "" || strings.ContainsRune("/:'\"` \n", rune(after[0])) {
			return true
		}
		text = after
	}
}
