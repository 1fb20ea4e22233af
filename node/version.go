package node

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/raygo/raygo/internal/ipc"
	"github.com/raygo/raygo/internal/network/link"
	"github.com/raygo/raygo/internal/network/member"
	"github.com/raygo/raygo/internal/network/wire"
	"github.com/raygo/raygo/internal/transcript"
	"github.com/raygo/raygo/node/internal/datadir"
	"github.com/raygo/raygo/node/internal/history"
	"github.com/raygo/raygo/node/internal/joblog"
	"github.com/raygo/raygo/node/internal/saved"
	"github.com/raygo/raygo/sched"
)

// commit is for builds in which Go records none. git archive fills it in, and so may the linker's -X.
var commit = "$Format:%H$"

// Commit names the source that this program was built from, or is "unknown".
func Commit() string {
	if !strings.HasPrefix(commit, "$") {
		return commit
	}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	if settings["vcs.modified"] == "true" {
		return settings["vcs.revision"] + ", with changes"
	}
	// go install records only the module's version: a tag, or one that ends in the commit.
	return cmp.Or(settings["vcs.revision"], strings.TrimPrefix(info.Main.Version, "(devel)"), "unknown")
}

// VersionText is what the version command of a program prints: the release, the commit, and the newest
// version of each protocol and stored format. docs/reference/formats.md explains them.
func VersionText(program string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %s (%s, %s/%s)\n", program, Version, runtime.Version(), runtime.GOOS, runtime.GOARCH)
	fmt.Fprintf(&b, "commit:    %s\n", Commit())
	fmt.Fprintf(&b, "protocols: wire %d, ipc %d\n", wire.Version, ipc.MaxVersion)
	fmt.Fprintf(&b, "streams:   %s %s %s %s %s\n",
		link.ControlProtocol, link.TaskProtocol, link.BulkProtocol, member.Protocol, member.JoinProtocol)
	fmt.Fprintf(&b, "formats:   job log %d (rules %d), object %d, history %d, hidden %d, recording %d\n",
		joblog.Version, sched.Rules, saved.Version, history.ArchiveVersion, datadir.NotesVersion, transcript.Version)
	return b.String()
}
